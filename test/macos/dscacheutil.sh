#!/System/Linux/bin/bash
# The queries of Apple's dscacheutil(1) by name. For an unknown name, it prints nothing and succeeds.
case "$1 $2 $3 $4" in
  '-q user -a name') file=/etc/passwd ;;
  '-q group -a name') file=/etc/group ;;
  *) echo 'usage: dscacheutil -q category [-a key value]' >&2 && exit 64 ;;
esac
while IFS=: read -r name password id group gecos home shell; do
  [[ $name == "$5" ]] || continue
  printf 'name: %s\npassword: %s\n' "$name" "$password"
  if [[ $2 == group ]]; then printf 'gid: %s\n\n' "$id"; else
    printf 'uid: %s\ngid: %s\ndir: %s\nshell: %s\ngecos: %s\n\n' "$id" "$group" "$home" "$shell" "$gecos"
  fi
done <"$file"
