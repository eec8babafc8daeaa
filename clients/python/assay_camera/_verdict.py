"""What the line is told of a part."""

from __future__ import annotations

import dataclasses

from ._proto import inspection_pb2 as pb
from ._proto import types_pb2 as types

NAMES = {
    types.VERDICT_UNDETERMINED: "UNDETERMINED",
    types.VERDICT_PASS: "PASS",
    types.VERDICT_REVIEW: "REVIEW",
    types.VERDICT_FAIL: "FAIL",
}


@dataclasses.dataclass(frozen=True)
class Defect:
    """A defect that the recipe called."""

    name: str  # its class, by the model's labels
    score: float  # the model's, 0 to 1
    box: tuple[float, float, float, float]  # x1, y1, x2, y2 in pixels of the image
    region: str = ""  # the recipe's region in which it was found
    code: str = ""  # the plant's code for the class


@dataclasses.dataclass(frozen=True)
class Value:
    """What a tool has measured or read: a number with its unit and limits, or a text."""

    number: float | None = None  # None for a text
    unit: str = ""
    min: float | None = None  # the lowest number that passes; None: no limit
    max: float | None = None
    text: str = ""


@dataclasses.dataclass(frozen=True)
class Object:
    """One of the objects that the recipe has found and judged one by one."""

    region: str
    number: int  # from 1 within the region, at the top of the image
    name: str  # its class
    verdict: str  # PASS, FAIL, REVIEW or UNDETERMINED, for this object alone
    score: float  # the highest defect score on it
    box: tuple[float, float, float, float]
    values: dict[str, Value] = dataclasses.field(default_factory=dict, hash=False)


@dataclasses.dataclass(frozen=True)
class Verdict:
    """A verdict on one part. As a condition it is true for PASS alone, and it prints as its name."""

    name: str  # PASS, FAIL, REVIEW, or UNDETERMINED where nobody judged the part
    by: str  # "node", or "camera" where no answer came in time and the recipe's fallback was taken
    seq: int  # the frame's number since this camera was started
    reason: str = ""  # one word in capitals, such as DEFECT or DEADLINE; empty for a plain PASS
    detail: str = ""  # a sentence for a person
    judged: bool = False  # a model looked at the image
    result_id: str = ""  # of the node's record: `assay results ID`
    defects: tuple[Defect, ...] = ()
    values: dict[str, Value] = dataclasses.field(default_factory=dict, hash=False)  # by REGION/NAME: "bore/diameter"
    objects: tuple[Object, ...] = ()  # the good ones too
    recipe: str = ""  # the name of the recipe that judged, which may come from the job order
    warning: str = ""  # why one of the frame's fields was not recorded

    @property
    def good(self) -> bool:
        """Whether the part may go on: PASS, and nothing else."""
        return self.name == "PASS"

    def __bool__(self) -> bool:
        return self.good

    def __str__(self) -> str:
        return self.name


def from_answer(answer: pb.Answer) -> Verdict:
    """Reads a node's answer. A verdict that this client does not know is UNDETERMINED."""
    said = answer.judgement
    defects = tuple(
        Defect(getattr(d, "class"), d.score, _box(d.box), d.region, d.code) for d in said.defects if d.called
    )
    return Verdict(
        name=NAMES.get(answer.verdict, "UNDETERMINED"),
        by="node",
        seq=answer.seq,
        reason=answer.effective.reason or said.reason,
        detail=said.detail,
        judged=said.source == types.SOURCE_MODEL,
        result_id=answer.result_id,
        defects=defects,
        values={_value_name(g.name, v.name): _value(v) for g in said.regions for v in g.values},
        objects=tuple(_object(g.name, o) for g in said.regions for o in g.objects),
        recipe=said.recipe.name,
        warning=answer.warning,
    )


def _box(box: types.Box) -> tuple[float, float, float, float]:
    return box.x1, box.y1, box.x2, box.y2


def _value_name(region: str, name: str) -> str:
    return f"{region}/{name}" if region else name


def _value(v: types.ToolValue) -> Value:
    return Value(
        number=v.number if v.HasField("number") else None,
        unit=v.unit,
        min=v.min if v.HasField("min") else None,
        max=v.max if v.HasField("max") else None,
        text=v.text,
    )


def _object(region: str, o: types.ObjectResult) -> Object:
    return Object(
        region=region,
        number=o.number,
        name=getattr(o, "class"),
        verdict=NAMES.get(o.verdict, "UNDETERMINED"),
        score=o.score,
        box=_box(o.box),
        values={v.name: _value(v) for v in o.values},
    )
