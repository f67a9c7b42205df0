# The remote end of a Shell. It answers the requests that frame.go writes, until it reads end of file or has heard
# nothing for $_silence seconds. Names that begin with _ are its own; scripts run in it (mode s) must not use them.
#
# A script of mode c may watch the client: descriptor 8 has a line at least every $CLIENT_SILENCE seconds while that lives.
# The script must have stopped reading when it ends. If it has created the file $CLIENT_GONE, the shell ends with it.
# shellcheck disable=SC2154 # shell.go sets _marker and _silence
export LC_ALL=C PATH="/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin${PATH:+:$PATH}"
unset BASH_ENV CDPATH TMOUT
# Ubuntu's timeout is that of uutils, which notices the end of its command only every 100 ms.
[ ! -x /usr/bin/gnutimeout ] || hash -p /usr/bin/gnutimeout timeout

# _make_dir_in_run: sets _dir. It also writes 64 KiB, because a full tmpfs still takes a directory.
_make_dir_in_run() {
  _dir=$(mktemp -d /run/clusterctl.XXXXXXXXXX) || return
  printf '%65536s' '' >"$_dir/room" || return
  : >"$_dir/room"
} 2>/dev/null

_eval() {
  local _script=$1
  shift
  eval "$_script"
}

# _receive SIZE: reads that many bytes into _text.
_receive() {
  local _bytes=$1
  if ((_bytes >= 2048)); then # with a timeout, read takes one byte at a time, which costs more than two processes
    _text=$(timeout -k 5 "$_silence" head -c "$_bytes" && echo .) || exit
    ((${#_text} > _bytes)) || exit
  elif ((_bytes > 0)); then
    IFS= read -r -t "$_silence" -N "$_bytes" _text || exit
  fi
}

# _receive_with_input SIZE INPUT-SIZE FILE: reads SIZE bytes into _text, and the rest into the file. A pipe would not
# do, because a script may leave its input unread.
_receive_with_input() {
  local _bytes=$1 _input_bytes=$2 _file=$3
  # One head takes both parts, because it may read ahead. A slow connection gets a second for each 16 KiB.
  timeout -k 5 $((_silence + _input_bytes / 16384)) head -c $((_bytes + _input_bytes)) >"$_file.all" || exit
  if ((_bytes > 0)); then
    IFS= read -r -N "$_bytes" _text <"$_file.all" || exit
  fi
  tail -c +$((_bytes + 1)) "$_file.all" >"$_file" || exit
  : >"$_file.all" || exit
  [[ $(stat -c %s "$_file") == "$_input_bytes" ]] || exit # the client has gone: never start with half of the input
}

# _load FILE: sets _size to its size. If it is short and has no NUL byte, it also sets _text to its content and _whole
# to yes. Most output is like that, and then costs no process.
_load() {
  _whole=yes
  _text=''
  _size=0
  [[ -s $1 ]] || return 0
  if IFS= read -r -d '' -n 65536 _text <"$1"; then
    _whole=''
    _size=$(stat -c %s "$1") || _size=$(wc -c <"$1")
  else
    _size=${#_text}
  fi
}

# _reply ID STATUS STDOUT-FILE STDERR-FILE: uses head and not cat, because something that the script has left running
# may still be writing.
_reply() {
  local _text _size _whole
  _load "$3"
  local _out_size=$_size _out_text=$_text _out_whole=$_whole
  _load "$4"
  printf 'a %s %s %s %s\n' "$1" "$2" "$_out_size" "$_size"
  if [[ $_out_whole ]]; then
    printf %s "$_out_text"
  else
    head -c "$_out_size" "$3"
  fi
  if [[ $_whole ]]; then
    printf %s "$_text"
  else
    head -c "$_size" "$4"
  fi
}

# _answer ID MODE LIMIT SIZE INPUT-SIZE LENGTH...: SIZE bytes of script and arguments follow, cut by the LENGTHs, and
# then the script's standard input. A first LENGTH of +N keeps the script, and @ID stands for a kept one.
_answer() {
  local _id=$1 _mode=$2 _limit=$3 _bytes=$4 _input_bytes=$5 _text _args=() _offset=0 _length _status
  local _in=/dev/null _out=$_dir/$1.out _err=$_dir/$1.err
  shift 5
  if ((_input_bytes)); then
    _in=$_dir/$_id.in
    _receive_with_input "$_bytes" "$_input_bytes" "$_in"
  else
    _receive "$_bytes"
  fi
  case $1 in
  +*) _kept_scripts[_id]=${_text:0:${1#+}} ;;
  @*)
    _args=("${_kept_scripts[${1#@}]}")
    shift
    ;;
  esac
  for _length; do
    _args+=("${_text:_offset:_length}")
    ((_offset += _length))
  done
  if [[ $_mode == s ]]; then
    _eval "${_args[@]}" <"$_in" >"$_out" 2>"$_err"
  else
    CLIENT_SILENCE=$_silence CLIENT_GONE=$_dir/gone \
      timeout -k 5 "$_limit" bash -c "${_args[0]}" bash "${_args[@]:1}" 8<&0 <"$_in" >"$_out" 2>"$_err"
  fi
  _status=$?
  [[ ! -e $_dir/gone ]] || exit
  _reply "$_id" "$_status" "$_out" "$_err"
  # Emptying the files costs no process, so they are removed only now and then.
  if ((_input_bytes || _id % 32 == 0)); then
    rm -f "$_dir"/*
  else
    : >"$_out" 2>"$_err"
  fi
  echo # this comes in a packet of its own, after the answer: the client keeps the last packet in memory
}

if ! _make_dir_in_run; then
  [[ -z $_dir ]] || rm -rf "$_dir"
  _dir=$(mktemp -d /tmp/clusterctl.XXXXXXXXXX) || exit
fi
trap 'rm -rf "$_dir"' EXIT
_kept_scripts=() # by the ID of their request

printf '\n%s\n' "$_marker"
while IFS=' ' read -r -t "$_silence" -a _request; do
  if [[ ${_request[0]} == r ]]; then # anything else is a heartbeat
    _answer "${_request[@]:1}"
  fi
done
