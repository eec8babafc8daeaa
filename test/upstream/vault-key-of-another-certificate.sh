#!/usr/bin/env bash
# version:  Vault 2.0.1 (conda-forge)
# expected: two templates of Vault Agent that ask for the same certificate, one for the certificate and one for its key,
#           write a pair
# seen:     with pkiCert each template gets a certificate of its own: the key is another one's. With secret they are a pair
# follows:  write certificate and key into one file with one template. A server that is given the two files does not start.
set -euo pipefail
dir=$(mktemp -d); pids=(); trap 'kill "${pids[@]}" 2>/dev/null || true; wait; rm -rf "$dir"' EXIT; cd "$dir"

micromamba create -qy -p "$dir/vault" -c conda-forge vault=2.0.1 >/dev/null
port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
export PATH="$dir/vault/bin:$PATH" VAULT_ADDR=http://127.0.0.1:$port VAULT_TOKEN=root HOME=$dir
vault server -dev -dev-root-token-id=root -dev-listen-address="127.0.0.1:$port" >server.log 2>&1 & pids+=($!)
until vault status >/dev/null 2>&1; do kill -0 "${pids[0]}"; sleep 0.2; done
{
  vault secrets enable pki
  vault write pki/root/generate/internal common_name=Plant
  vault write pki/roles/node allow_any_name=true key_type=ec key_bits=256 ttl=1h
} >setup.log 2>&1

printf root >token
cat >agent.hcl <<HCL
auto_auth { method "token_file" { config = { token_file_path = "$dir/token" } } }
HCL
template() { # FILE FUNCTION FIELD
  printf 'template {\n  destination = "%s"\n  contents = "{{ with %s \\"pki/issue/node\\" \\"common_name=n1\\" }}{{ .%s }}{{ end }}"\n}\n' \
    "$dir/$1" "$2" "$3" >>agent.hcl
}
template a.crt pkiCert Cert; template a.key pkiCert Key
template b.crt secret Data.certificate; template b.key secret Data.private_key
vault agent -config=agent.hcl >agent.log 2>&1 & pids+=($!)
for file in a.crt a.key b.crt b.key; do
  until [ -s "$file" ]; do kill -0 "${pids[1]}"; sleep 0.2; done
done

pair() { # NAME: do its certificate and its key have the same public key?
  [ "$(openssl x509 -in "$1.crt" -noout -pubkey)" = "$(openssl pkey -in "$1.key" -pubout)" ] && echo "a pair" || echo "not of each other"
}
echo "expected: certificate and key are a pair"
echo "seen:     Vault $(vault version | grep -o 'v[0-9.]*[0-9]' | head -1): with secret $(pair b), with pkiCert $(pair a)"
[ "$(pair a)" = "not of each other" ] || { echo "the behaviour has changed" >&2; exit 1; }
