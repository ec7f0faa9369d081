# bash completion of rq-proxy.

_rq_proxy() {
  local cur=${COMP_WORDS[COMP_CWORD]} flag=${COMP_WORDS[COMP_CWORD - 1]} how=()
  # bash has split "-flag=value" at the "=".
  if [[ $cur == = ]]; then
    cur=
  elif [[ $flag == = ]]; then
    flag=${COMP_WORDS[COMP_CWORD - 2]}
  fi
  case ${flag/#--/-} in
  -config | -password-file | -ca-cert | -node-cert | -node-key | -cert | -key) how=(-f) ;;
  -buffer-dir) how=(-d) ;;
  -unix-group) how=(-g) ;;
  -log-level) how=(-W 'debug info warn error') ;;
  -local-reads) how=(-W 'on off auto') ;;
  -read-level) how=(-W 'none auto weak linearizable') ;;
  -idle-probe-interval | -read-freshness) how=(-W '') ;;
  -log-format) how=(-W 'plain json') ;;
  -nodes | -listen | -user | -server-name | -database | -database-domain | -cluster-id | -timeout | -probe-timeout | -unix-mode) how=(-W '') ;;
  *)
    how=(-W '-config -nodes -listen -user -password-file -ca-cert -server-name -node-cert -node-key -cert -key -cluster-id -timeout
      -idle-probe-interval -local-reads -read-level -read-freshness
      -database -database-domain -probe-timeout -buffer-dir -unix-mode -unix-group -log-level -log-format --check-config --version --help') ;;
  esac
  if [[ ${how[0]} == -[fd] ]]; then compopt -o filenames 2>/dev/null; fi
  mapfile -t COMPREPLY < <(compgen "${how[@]}" -- "$cur")
}

complete -F _rq_proxy rq-proxy
