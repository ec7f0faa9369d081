# bash completion of rqsql.

_rqsql() {
  local cur=${COMP_WORDS[COMP_CWORD]} flag=${COMP_WORDS[COMP_CWORD - 1]}
  COMPREPLY=()
  # bash has split what has a "=".
  if [[ $cur == = ]]; then
    cur=
  elif [[ $flag == = ]]; then
    flag=${COMP_WORDS[COMP_CWORD - 2]}
  fi
  case $flag in
  -c | --ca-cert | -d | --client-cert | -k | --client-key | -f | --file | --init | --password-file | --profile | --token-file | --socket)
    compopt -o filenames 2>/dev/null
    mapfile -t COMPREPLY < <(compgen -f -- "$cur") ;;
  -m | --mode) mapfile -t COMPREPLY < <(compgen -W 'box table markdown line list tabs csv json ndjson insert quote' -- "$cur") ;;
  -s | --scheme) mapfile -t COMPREPLY < <(compgen -W 'http https' -- "$cur") ;;
  -H | --host) mapfile -t COMPREPLY < <(compgen -A hostname -- "$cur") ;;
  -a | --alternatives | -p | --port | -P | --prefix | --databases | --jobs | --database | -u | --user | -t | --http-timeout | -e | --execute | --cmd | --separator | --newline | --nullvalue) ;;
  *)
    mapfile -t COMPREPLY < <(compgen -W '--databases --jobs --write
      --alternatives --as-of --bail --batch --branch --ca-cert --client-cert --client-key --cmd --echo --execute --file --header --help --host
      --database --http-timeout --init --insecure --mode --newline --noheader --nullvalue --password-file --port --prefix --profile --scheme --separator --socket --spreadsheet --token-file --user
      --version' -- "$cur") ;;
  esac
}

complete -F _rqsql rqsql
