"""An MES that uses a client generated from the node's OpenAPI description. scripts/test-openapi.sh runs it.

    mes_client.py URL KEY PARTS

The node must have recorded that many parts. The last line of the output is the id of one of them.
"""

import sys
from http import HTTPStatus

from assay_client import AuthenticatedClient
from assay_client.api.parts import check_interlock, list_parts, record_part_dispositions
from assay_client.models import DispositionKind, NewDisposition, RecordPartDispositionsRequest, Verdict


def all_parts(client):
    parts = []
    token = ""
    while True:
        page = list_parts.sync(client=client, page_size=3, page_token=token)
        parts += page.parts
        token = page.next_page_token
        if not token:
            return parts


def ask_interlock(client, part):
    response = check_interlock.sync_detailed(client=client, serial=part.serial, line=part.line, station=part.station)
    print(f"interlock of {part.serial}: {response.status_code.value}, allowed={response.parsed.allowed}")
    return response


def main(url, key, expected):
    client = AuthenticatedClient(base_url=url, token=key, raise_on_unexpected_status=True)

    parts = all_parts(client)
    print(f"listed {len(parts)} parts")
    assert len({part.id for part in parts}) == len(parts) == int(expected)

    failed = next(part for part in parts if part.verdict == Verdict.VERDICT_FAIL)
    refusal = ask_interlock(client, failed)
    assert refusal.status_code == HTTPStatus.CONFLICT
    assert refusal.parsed.refusal == "VERDICT"

    good = NewDisposition(id="7f3a", kind=DispositionKind.DISPOSITION_KIND_JUDGED_GOOD, revision=failed.revision)
    request = RecordPartDispositionsRequest(dispositions=[good])
    decided = record_part_dispositions.sync(failed.id, client=client, body=request).part
    print(f"recorded a disposition: {failed.verdict} became {decided.verdict}")
    assert decided.verdict == Verdict.VERDICT_PASS

    permission = ask_interlock(client, failed)
    assert permission.status_code == HTTPStatus.OK
    assert permission.parsed.allowed

    print(failed.id)


if __name__ == "__main__":
    main(*sys.argv[1:])
