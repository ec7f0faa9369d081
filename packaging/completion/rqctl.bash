# bash completion of rqctl.

_rqctl() {
  local cur=${COMP_WORDS[COMP_CWORD]} flag=${COMP_WORDS[COMP_CWORD - 1]}
  COMPREPLY=()
  case $flag in
  -c | --ca-cert | -d | --client-cert | -k | --client-key | --password-file | --profile | --token-file | import | --socket | --dir | --backup | --program | --save-token | --plot | --extensions-path | backup | dump | load | bundle | migrate | recover | mirror | status | wait | --once | --replace)
    compopt -o filenames 2>/dev/null
    mapfile -t COMPREPLY < <(compgen -f -- "$cur") ;;
  -s | --scheme) mapfile -t COMPREPLY < <(compgen -W 'http https' -- "$cur") ;;
  -H | --host) mapfile -t COMPREPLY < <(compgen -A hostname -- "$cur") ;;
  -a | --alternatives | -p | --port | -P | --prefix | -u | --user | -t | --http-timeout | --database | --databases | --jobs | --baseline | --before-migration | --placeholder | --skip | --allow | --size-limit | --id | --role | --claims | --expires | --comment | --owner | --ssh | --wait | --interval | --heartbeat | --name | --as | --as-of | --to-time | --cluster | --to-index | --object | --from | --to | --table | --connections | --seconds | --rate | --batch | --reads) ;;
  bench) mapfile -t COMPREPLY < <(compgen -W 'insert queue read mixed' -- "$cur") ;;
  --level) mapfile -t COMPREPLY < <(compgen -W 'none weak linearizable strong' -- "$cur") ;;
  --transactions) mapfile -t COMPREPLY < <(compgen -W 'deferred immediate concurrent' -- "$cur") ;;
  --access) mapfile -t COMPREPLY < <(compgen -W 'replace skip' -- "$cur") ;;
  --convention) mapfile -t COMPREPLY < <(compgen -W 'drizzle prisma diesel flyway goose dbmate atlas wrangler sqlx golang-migrate plain' -- "$cur") ;;
  foreign-keys) mapfile -t COMPREPLY < <(compgen -W 'check off on' -- "$cur") ;;
  certificates) mapfile -t COMPREPLY < <(compgen -W 'renew' -- "$cur") ;;
  backups) mapfile -t COMPREPLY < <(compgen -W 'now restore verify' -- "$cur") ;;
  clock) mapfile -t COMPREPLY < <(compgen -W 'confirm reset' -- "$cur") ;;
  history) mapfile -t COMPREPLY < <(compgen -W 'forget off on' -- "$cur") ;;
  leader) mapfile -t COMPREPLY < <(compgen -W 'transfer' -- "$cur") ;;
  node) mapfile -t COMPREPLY < <(compgen -W 'add demote drain promote rebuild remove undrain' -- "$cur") ;;
  access) mapfile -t COMPREPLY < <(compgen -W 'check diff disable enable export import status' -- "$cur") ;;
  role) mapfile -t COMPREPLY < <(compgen -W 'create drop list' -- "$cur") ;;
  user) mapfile -t COMPREPLY < <(compgen -W 'create drop hash-password list password roles' -- "$cur") ;;
  token) mapfile -t COMPREPLY < <(compgen -W 'create list revoke' -- "$cur") ;;
  jwt-key) mapfile -t COMPREPLY < <(compgen -W 'add list remove revoke' -- "$cur") ;;
  database) mapfile -t COMPREPLY < <(compgen -W 'concurrent create drop fork limit list purge read-only restore transactions undrop urls usage' -- "$cur") ;;
  debug) mapfile -t COMPREPLY < <(compgen -W 'bundle' -- "$cur") ;;
  *)
    if [[ $cur == -* ]]; then
      mapfile -t COMPREPLY < <(compgen -W '--access --all --alternatives --as-of --batch --ca-cert --claims --client-cert --client-key --cluster --comment --concurrent --connections --database --dir --expires --extensions-path --from --help --host --http-timeout --id --insecure --json --latest --level --list
        --no-foreign-keys --no-password --object --once --owner --password-file --plot --pod --port --prefix --profile --rate --reads --replace --replica --role --scheme --seconds --secure --size-limit --skewed --socket
        --allow --before-migration --convention --heartbeat --interval --name --out-of-order --placeholder --skip --transactions --with-access
        --as --backup --kill --leader --program --save-token --upgrade
        --baseline --databases --dry-run --force --jobs --sort --status --with-owner
        --ssh --strict --table --to --to-index --to-time --token-file --user --version --wait --watch --yes' -- "$cur")
    else
      mapfile -t COMPREPLY < <(compgen -W 'access backup backups bench cancel certificates clock consistency database debug demo doctor dump foreign-keys grant history init install jwt-key leader load logs migrate mirror mirrors node nodes queries recover restore revoke role snapshot start status stop token undo user whoami' -- "$cur")
    fi ;;
  esac
}

complete -F _rqctl rqctl
