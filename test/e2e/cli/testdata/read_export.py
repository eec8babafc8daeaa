"""Reads the files of TestExportIsReadByPandasAndDuckDB as an analyst would."""

import os
import sys

import duckdb
import openpyxl
import pandas as pd


def check(what, got, want):
    print(f"{what}: {got}")
    assert got == want, f"want {want}"


def values(column):
    return [None if pd.isna(v) else v for v in column]


def sql(query):
    return duckdb.sql(query).fetchall()


os.chdir(sys.argv[1])
print("pandas", pd.__version__, "DuckDB", duckdb.__version__)
typed = ["received", "decided_at", "run", "score", "complete"]
parts = pd.read_parquet("parts.parquet")
check("pandas types", [str(parts[c].dtype) for c in typed], ["datetime64[us, UTC]"] * 2 + ["int64", "float64", "bool"])
check("time", parts.received[0].isoformat(), "2026-11-22T08:00:04.000003+00:00")
check("serial", values(parts.serial), [None, "板-3", "=1+1", "00123"])
check("score", values(parts.score), [None, None, 0.875, 0.875])
check("no decided_at", list(parts.decided_at.isna()), [True, True, True, False])
check("replaced", values(parts.replaced), [False] * 4)
check("verdict", values(parts.verdict), ["UNDETERMINED", "PASS", "REVIEW", "PASS"])
check("automatic_verdict", values(parts.automatic_verdict), ["UNDETERMINED", "PASS", "REVIEW", "FAIL"])
check("decision", values(parts.decision), ["undecided"] * 3 + ["good"])
check("empty export", pd.read_parquet("none.parquet").shape, (0, parts.shape[1]))

types = {row[0]: row[1] for row in sql("DESCRIBE 'parts.parquet'")}
check(
    "DuckDB types",
    [types[c] for c in typed + ["work_order"]],
    ["TIMESTAMP WITH TIME ZONE"] * 2 + ["BIGINT", "DOUBLE", "BOOLEAN", "VARCHAR"],
)
duckdb.sql("SET TimeZone = 'Asia/Shanghai'")
check("time in Shanghai", sql("SELECT max(received)::TEXT FROM 'parts.parquet'"), [("2026-11-22 16:00:04.000003+08",)])
check(
    "not null",
    sql("SELECT count(*), count(serial), count(score), count(decided_at), count(work_order) FROM 'parts.parquet'"),
    [(4, 3, 2, 1, 0)],
)
check(
    "filtered by statistics",
    sql("FROM 'parts.parquet' SELECT serial WHERE serial = '板-3' AND complete AND score IS NULL"),
    [("板-3",)],
)
check("null is not 0", sql("SELECT called_defects FROM 'results.parquet'"), [(None,), (0,), (1,), (1,)])
check(
    "defects",
    sql("SELECT class, x2, decision, operator FROM 'defects.parquet'"),
    [("short", 30, "undecided", None), ("short", 30, "false_call", "李娜")],
)

csv = pd.read_csv("parts.csv", parse_dates=["received"], dtype={"serial": str})
lines = pd.read_json("parts.ndjson", lines=True)
lines["received"] = pd.to_datetime(lines.received)
check("CSV serial", values(csv.serial), [None, "板-3", "'=1+1", "00123"])
for name, other in ("CSV", csv), ("NDJSON", lines):
    same = list(other) == list(parts) and all(values(other[c]) == values(parts[c]) for c in typed if c != "decided_at")
    check(f"{name} agrees, in zone", (same, str(other.received.dt.tz)), (True, "UTC"))

header, *rows = openpyxl.load_workbook("parts.xlsx").active.iter_rows()
sheet = {name.value: [row[i] for row in rows] for i, name in enumerate(header)}
check("XLSX columns", list(sheet), list(parts))
check("XLSX serial", [cell.value for cell in sheet["serial"]], [None, "板-3", "=1+1", "00123"])
check("XLSX has no formula", [cell.data_type for cell in sheet["serial"][1:]], ["s"] * 3)
check("XLSX twenty digits", sheet["lot"][0].value, "12345678901234567890")
check(
    "XLSX types",
    [repr(sheet[name][2].value) for name in ("received", "run", "score", "complete")],
    ["datetime.datetime(2026, 11, 22, 8, 0, 2)", "1", "0.875", "True"],
)
