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
        Defect(getattr(d, "class"), d.score, (d.box.x1, d.box.y1, d.box.x2, d.box.y2)) for d in said.defects if d.called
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
    )
