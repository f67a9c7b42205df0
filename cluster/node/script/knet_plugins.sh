# Lists each libknet in the usual places, and its plugins. It starts no process.
put_knet_plugins() {
  local library plugin listing=''
  for library in /usr{,/local}/lib{,64,/*-linux-*}/libknet.so.1; do
    [ -e "$library" ] || continue
    [[ ! -d ${library%/*}/kronosnet || -r ${library%/*}/kronosnet ]] || continue
    listing+=$library
    for plugin in "${library%/*}"/kronosnet/*.so; do
      [ ! -e "$plugin" ] || listing+=" ${plugin##*/}"
    done
    listing+=$'\n'
  done
  put knet-plugins 0 "$listing"
}

put_knet_plugins
