/* The install.sh in a node's directory, which turns a machine with the package into that node. */
#include "base/rng.h"
#include "client/options/connection.h"
#include "setup/new_cluster.h"

/* A member is recognized by its files, so a stopped one counts too. A renewal keeps either the id or, if it has used
 * rqctl node add, the matching certificate. */
static const char inspect[] =
        "has_state() { [ -n \"$(ls -A /var/lib/rq/consensus 2>/dev/null)\" ]; }\n"
        "is_installed() {\n"
        "  has_state && [ -e /etc/rq/credentials/install-id ] || return 1\n"
        "  grep -qx \"$install_id\" /etc/rq/credentials/install-id ||\n"
        "    cmp -s node.pem /etc/rq/credentials/consensus/node.pem\n"
        "}\n"
        "is_member() {\n"
        "  has_state && grep -Eq '^[[:space:]]*(join|disco-mode|node-cert)[[:space:]]*=' /etc/rq/rq.conf\n"
        "}\n"
        "ask() { RQSQL_PROFILE= \"$@\" --socket " LOCAL_SOCKET " --http-timeout 20s 2>/dev/null; }\n"
        "check_data() {\n"
        "  [ -n \"$(ls -A /var/lib/rq/store 2>/dev/null)\" ] || exit $empty\n"
        "  tables=$(ask rqsql --mode list --noheader -e 'SELECT count(*) FROM sqlite_master') || exit $may_have_data\n"
        "  databases=$(ask rqctl --json database list) || exit $may_have_data\n"
        "  [ \"$tables\" = 0 ] && [ \"$(echo \"$databases\" | grep -o '\"name\"' | wc -l)\" = 1 ] || exit $has_data\n"
        "  exit $empty\n"
        "}\n"
        "if [ ! -d /etc/rq/credentials ] || [ ! -e /etc/rq/rq.conf ]; then\n"
        "  echo 'install.sh: install the package rq-server on this machine first, or use rqctl install.' >&2\n"
        "  exit 1\n"
        "fi\n";

static const char require_access_control[] =
        "if ! RQSQL_PROFILE= rqctl --help | grep -q -e --profile; then\n"
        "  echo 'install.sh: upgrade the package rq-server on this machine to 0.5 or later first.' >&2\n"
        "  exit 1\n"
        "fi\n";

static const char guard[] =
        "exec 9</etc/rq\n"
        "flock 9\n"
        "if [ \"$*\" = --check ]; then\n"
        "  if is_installed; then exit $installed; elif is_member; then exit $other_member; else check_data; fi\n"
        "elif [ \"$*\" = --replace ]; then\n"
        "  :\n"
        "elif [ $# -gt 0 ]; then\n"
        "  echo 'Usage: install.sh [--replace]' >&2\n"
        "  exit 2\n"
        "elif is_installed; then\n"
        "  echo 'This node is already installed. Its data and /etc/rq/rq.conf are unchanged.'\n"
        "  exec systemctl start rq.target\n"
        "elif is_member; then\n"
        "  echo 'install.sh: /etc/rq/rq.conf belongs to a cluster member, so nothing was changed.' \\\n"
        "    'To move its data aside and install an empty node, pass --replace.' >&2\n"
        "  exit 1\n"
        "fi\n";

static const char replace_node[] =
        "# Finish even if the connection is lost.\n"
        "trap '' HUP INT PIPE\n"
        "say() { echo \"$1\" || true; }\n"
        "systemctl stop rq.target rq-gateway.socket rq-gateway rq-consensus rq-store\n"
        "# Keep the previous data, configuration and credentials.\n"
        "now=$(date +%Y%m%d-%H%M%S)\n"
        "while [ -e \"/etc/rq/rq.conf.before-$now\" ]; do now=$now-$$; done\n"
        "for part in store consensus; do\n"
        "  if [ -d /var/lib/rq/$part ]; then\n"
        "    mkdir -p -m 0700 \"/var/lib/rq/before-$now\"\n"
        "    mv /var/lib/rq/$part \"/var/lib/rq/before-$now/\"\n"
        "  fi\n"
        "done\n"
        "if [ -d \"/var/lib/rq/before-$now\" ]; then say \"Moved the old data to /var/lib/rq/before-$now\"; fi\n"
        "cp -p /etc/rq/rq.conf \"/etc/rq/rq.conf.before-$now\"\n"
        "set -- /etc/rq/credentials/*/*\n"
        "if [ -e \"$1\" ]; then cp -a /etc/rq/credentials \"/etc/rq/credentials.before-$now\"; fi\n"
        "rm -rf /etc/rq/credentials/install-id " ADMIN_NODE_DIR "\n"
        "install -m 0644 rq.conf /etc/rq/rq.conf\n"
        "install -m 0600 node.pem node-key.pem nodes-ca.pem /etc/rq/credentials/consensus/\n"
        "install -m 0600 http-cert.pem http-key.pem /etc/rq/credentials/gateway/\n";

/* A witness is trusted less than a full node, so it keeps only the user that it joins as. */
static const char add_users[] =
        "if grep -Eq '^[[:space:]]*witness[[:space:]]*=[^#]*[tT1]' rq.conf; then\n"
        "  joiner=$(tr -d '\\r\\n' <users.json | grep -o '{[^{}]*\"" JOIN_USER "\"[^{}]*}') || true\n"
        "  rm -f /etc/rq/credentials/consensus/users.json\n"
        "  (umask 077; printf '[%s]\\n' \"$joiner\" >/etc/rq/credentials/consensus/users.json)\n"
        "  rm -f /etc/rq/credentials/gateway/users.json\n"
        "  sed -i 's|gateway/users.json|consensus/users.json|' /etc/rq/rq.conf\n"
        "else\n"
        "  install -m 0600 users.json /etc/rq/credentials/gateway/\n"
        "  install -d -m 0700 " ADMIN_NODE_DIR "\n"
        "  install -m 0600 " PROFILE_NAME " " ADMIN_PASSWORD_FILE " clients-ca.pem " ADMIN_NODE_DIR "\n"
        "fi\n";

/* The list of private networks is that of rq-consensus.service. Later members may have any address. */
static const char allow_public_peers[] =
        "private='^((127|10|169\\.254|192\\.168|172\\.(1[6-9]|2[0-9]|3[01]))\\.|::1$|f[cd]..:|fe[89ab].:)'\n"
        "shared='^100\\.(6[4-9]|[7-9][0-9]|1[01][0-9]|12[0-7])\\.'\n"
        "if sed -En 's/^(join|raft-addr|raft-adv-addr) = //p' rq.conf | tr , '\\n' | sed 's/:[0-9]*$//; s/[][]//g' |\n"
        "  while read -r host; do\n"
        "    case $host in\n"
        "      0.0.0.0 | '') ;;\n"
        "      *:*) echo \"$host\" ;;\n"
        "      *[!0-9.]*) getent ahosts \"$host\" | cut -d' ' -f1 ;;\n"
        "      *) echo \"$host\" ;;\n"
        "    esac\n"
        "  done | grep -Eivq \"$private|$shared\"; then\n"
        "  mkdir -p /etc/systemd/system/rq-consensus.service.d\n"
        "  printf '[Service]\\nIPAddressAllow=any\\n' >/etc/systemd/system/rq-consensus.service.d/public.conf\n"
        "  say 'The cluster has public addresses, so the Raft port admits any address with a node certificate.'\n"
        "fi\n";

static const char start[] =
        "mkdir -p /etc/systemd/system/rq-gateway.socket.d\n"
        "printf \"$socket_unit\" >/etc/systemd/system/rq-gateway.socket.d/address.conf\n"
        "systemctl daemon-reload\n"
        "echo \"$install_id\" >/etc/rq/credentials/install-id\n"
        "systemctl restart rq-gateway.socket\n"
        "systemctl start rq.target\n";

bool install_script_write(const new_cluster *k, const new_node *n, int fd) {
        char port[32], address[HOST_BYTES + 16], id[RQ_UUID_TEXT_BYTES];
        const rq_uuid random = rq_uuid_random();
        (void) snprintf(port, sizeof port, "%s%u", host_is_here(n->host) ? "127.0.0.1:" : "", n->port);
        FILE *f = cluster_file_create(k->s, fd, "install.sh", 0755);
        if (f == NULL)
                return false;
        (void) fprintf(f,
                       "#!/bin/sh\n"
                       "# Makes this machine node %s of a cluster. Run it as root, after installing rq-server.\n"
                       "set -eu\n"
                       "umask 022\n"
                       "cd \"$(dirname \"$0\")\"\n"
                       "install_id=%s\n"
                       "socket_unit='[Socket]\\nListenStream=\\nListenStream=%s\\nListenStream=" LOCAL_SOCKET "\\n'\n"
                       "# With --check, it changes nothing, and exits with the machine's state:\n"
                       "empty=%d installed=%d has_data=%d may_have_data=%d other_member=%d\n",
                       n->id, rq_uuid_text(&random, id), n->is_address ? node_address(n, n->port, address) : port,
                       MACHINE_EMPTY, MACHINE_INSTALLED, MACHINE_HAS_DATA, MACHINE_MAY_HAVE_DATA, MACHINE_OTHER_MEMBER);
        (void) fprintf(f, "%s%s%s%s", inspect, k->secure ? require_access_control : "", guard, replace_node);
        if (k->settings.install.size > 0)
                (void) fwrite(k->settings.install.data, 1, k->settings.install.size, f);
        if (k->secure)
                (void) fprintf(f, "%s%s", add_users, allow_public_peers);
        (void) fputs(start, f);
        return cluster_file_close(k->s, "install.sh", f);
}
