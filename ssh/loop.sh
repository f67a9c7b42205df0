# The remote end of a Shell: answers the requests that frame.go writes, until it reads end of file or has heard nothing
# for $_silence seconds. Names that begin with _ are its own; scripts run in it (mode s) must leave them alone.
export LC_ALL=C PATH="/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin${PATH:+:$PATH}"
unset BASH_ENV CDPATH TMOUT
# A full tmpfs still takes a directory, but no output.
if ! { _dir=$(mktemp -d /run/clusterctl.XXXXXXXXXX) && printf '%65536s' '' >"$_dir/room" && : >"$_dir/room"; } 2>/dev/null; then
	[[ -z $_dir ]] || rm -rf "$_dir"
	_dir=$(mktemp -d /tmp/clusterctl.XXXXXXXXXX) || exit
fi
trap 'rm -rf "$_dir"' EXIT
_scripts=() # those that are kept, by the ID of their request

_eval() {
	local _script=$1
	shift
	eval "$_script"
}

# _load FILE sets _size to its size and, when it is short and holds no NUL, _text to its content and _whole to yes:
# most output is like that and then costs no process.
_load() {
	_whole=yes _text='' _size=0
	[[ -s $1 ]] || return 0
	if IFS= read -r -d '' -n 65536 _text <"$1"; then
		_whole='' _size=$(stat -c %s "$1")
	else
		_size=${#_text}
	fi
}

# _answer ID MODE LIMIT SIZE INPUT LENGTH...: SIZE bytes of script and arguments follow, cut by the LENGTHs, and then
# INPUT bytes for the script's standard input.
_answer() {
	local _id=$1 _mode=$2 _limit=$3 _bytes=$4 _input=$5 _text _args=() _at=0 _n _status
	local _in=/dev/null _out=$_dir/$1.out _err=$_dir/$1.err
	shift 5
	if ((_input)); then
		# A file and not a pipe, for a script may leave its input unread. One head takes the script too, since it may read
		# ahead. A slow line has a second for each 16 KiB.
		_in=$_dir/$_id.in
		timeout -k 5 $((_silence + _input / 16384)) head -c $((_bytes + _input)) >"$_in.all" || exit
		((_bytes == 0)) || IFS= read -r -N "$_bytes" _text <"$_in.all" || exit
		tail -c +$((_bytes + 1)) "$_in.all" >"$_in" && : >"$_in.all" || exit
		[[ $(stat -c %s "$_in") = "$_input" ]] || exit # the client has gone: never start with half of the input
	elif ((_bytes < 2048)); then
		((_bytes == 0)) || IFS= read -r -t "$_silence" -N "$_bytes" _text || exit
	else # with a time limit, read takes each byte by itself, which costs more than two processes
		_text=$(timeout -k 5 "$_silence" head -c "$_bytes" && echo .) && ((${#_text} > _bytes)) || exit
	fi
	case $1 in
	+*) _scripts[_id]=${_text:0:${1#+}} ;;
	@*) _args=("${_scripts[${1#@}]}") && shift ;;
	esac
	for _n; do
		_args+=("${_text:_at:_n}")
		((_at += _n))
	done
	if [[ $_mode = s ]]; then
		_eval "${_args[@]}" <"$_in" >"$_out" 2>"$_err"
	else
		timeout -k 5 "$_limit" bash -c "${_args[0]}" bash "${_args[@]:1}" <"$_in" >"$_out" 2>"$_err"
	fi
	_status=$?
	_load "$_out"
	local _out_size=$_size _out_text=$_text _out_whole=$_whole
	_load "$_err"
	printf 'a %s %s %s %s\n' "$_id" "$_status" "$_out_size" "$_size"
	# head and not cat, for something that the script left running may still be writing.
	if [[ $_out_whole ]]; then printf %s "$_out_text"; else head -c "$_out_size" "$_out"; fi
	if [[ $_whole ]]; then printf %s "$_text"; else head -c "$_size" "$_err"; fi
	# To empty the files costs no process, so they are removed only now and then.
	if ((_input || _id % 32 == 0)); then rm -f "$_dir"/*; else : >"$_out" 2>"$_err"; fi
	echo # by now the answer is on its way, and this comes in a packet of its own: the client keeps the last one in memory
}

printf '\n%s\n' "$_marker"
while IFS=' ' read -r -t "$_silence" -a _request; do
	if [[ ${_request[0]} = r ]]; then _answer "${_request[@]:1}"; fi # anything else is a heartbeat
done
