from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf import timestamp_pb2 as _timestamp_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class Verdict(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    VERDICT_UNDETERMINED: _ClassVar[Verdict]
    VERDICT_PASS: _ClassVar[Verdict]
    VERDICT_REVIEW: _ClassVar[Verdict]
    VERDICT_FAIL: _ClassVar[Verdict]

class Source(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    SOURCE_FALLBACK: _ClassVar[Source]
    SOURCE_MODEL: _ClassVar[Source]
    SOURCE_RULE: _ClassVar[Source]
    SOURCE_CAMERA: _ClassVar[Source]
    SOURCE_OPERATOR: _ClassVar[Source]

class Role(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    ROLE_PRIMARY: _ClassVar[Role]
    ROLE_LATE: _ClassVar[Role]
    ROLE_DUPLICATE: _ClassVar[Role]
    ROLE_REJUDGE: _ClassVar[Role]

class ImageFormat(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    IMAGE_FORMAT_UNSPECIFIED: _ClassVar[ImageFormat]
    IMAGE_FORMAT_JPEG: _ClassVar[ImageFormat]
    IMAGE_FORMAT_PNG: _ClassVar[ImageFormat]
    IMAGE_FORMAT_RAW: _ClassVar[ImageFormat]
    IMAGE_FORMAT_REDUCED: _ClassVar[ImageFormat]

class ImageState(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    IMAGE_STATE_PENDING: _ClassVar[ImageState]
    IMAGE_STATE_KEPT: _ClassVar[ImageState]
    IMAGE_STATE_SHED: _ClassVar[ImageState]
    IMAGE_STATE_LOST: _ClassVar[ImageState]
VERDICT_UNDETERMINED: Verdict
VERDICT_PASS: Verdict
VERDICT_REVIEW: Verdict
VERDICT_FAIL: Verdict
SOURCE_FALLBACK: Source
SOURCE_MODEL: Source
SOURCE_RULE: Source
SOURCE_CAMERA: Source
SOURCE_OPERATOR: Source
ROLE_PRIMARY: Role
ROLE_LATE: Role
ROLE_DUPLICATE: Role
ROLE_REJUDGE: Role
IMAGE_FORMAT_UNSPECIFIED: ImageFormat
IMAGE_FORMAT_JPEG: ImageFormat
IMAGE_FORMAT_PNG: ImageFormat
IMAGE_FORMAT_RAW: ImageFormat
IMAGE_FORMAT_REDUCED: ImageFormat
IMAGE_STATE_PENDING: ImageState
IMAGE_STATE_KEPT: ImageState
IMAGE_STATE_SHED: ImageState
IMAGE_STATE_LOST: ImageState

class FrameKey(_message.Message):
    __slots__ = ("line", "station", "camera", "session", "seq")
    LINE_FIELD_NUMBER: _ClassVar[int]
    STATION_FIELD_NUMBER: _ClassVar[int]
    CAMERA_FIELD_NUMBER: _ClassVar[int]
    SESSION_FIELD_NUMBER: _ClassVar[int]
    SEQ_FIELD_NUMBER: _ClassVar[int]
    line: str
    station: str
    camera: str
    session: str
    seq: int
    def __init__(self, line: _Optional[str] = ..., station: _Optional[str] = ..., camera: _Optional[str] = ..., session: _Optional[str] = ..., seq: _Optional[int] = ...) -> None: ...

class Box(_message.Message):
    __slots__ = ("x1", "y1", "x2", "y2")
    X1_FIELD_NUMBER: _ClassVar[int]
    Y1_FIELD_NUMBER: _ClassVar[int]
    X2_FIELD_NUMBER: _ClassVar[int]
    Y2_FIELD_NUMBER: _ClassVar[int]
    x1: float
    y1: float
    x2: float
    y2: float
    def __init__(self, x1: _Optional[float] = ..., y1: _Optional[float] = ..., x2: _Optional[float] = ..., y2: _Optional[float] = ...) -> None: ...

class Defect(_message.Message):
    __slots__ = ("id", "code", "severity", "score", "box", "box_mm", "region", "unit", "called", "verdict", "mask", "tool", "template_box", "count", "polygon", "value", "cell", "object", "fill")
    ID_FIELD_NUMBER: _ClassVar[int]
    CLASS_FIELD_NUMBER: _ClassVar[int]
    CODE_FIELD_NUMBER: _ClassVar[int]
    SEVERITY_FIELD_NUMBER: _ClassVar[int]
    SCORE_FIELD_NUMBER: _ClassVar[int]
    BOX_FIELD_NUMBER: _ClassVar[int]
    BOX_MM_FIELD_NUMBER: _ClassVar[int]
    REGION_FIELD_NUMBER: _ClassVar[int]
    UNIT_FIELD_NUMBER: _ClassVar[int]
    CALLED_FIELD_NUMBER: _ClassVar[int]
    VERDICT_FIELD_NUMBER: _ClassVar[int]
    MASK_FIELD_NUMBER: _ClassVar[int]
    TOOL_FIELD_NUMBER: _ClassVar[int]
    TEMPLATE_BOX_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    POLYGON_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    CELL_FIELD_NUMBER: _ClassVar[int]
    OBJECT_FIELD_NUMBER: _ClassVar[int]
    FILL_FIELD_NUMBER: _ClassVar[int]
    id: int
    code: str
    severity: int
    score: float
    box: Box
    box_mm: Box
    region: str
    unit: str
    called: bool
    verdict: Verdict
    mask: Mask
    tool: str
    template_box: Box
    count: WrongCount
    polygon: _containers.RepeatedCompositeFieldContainer[Point]
    value: ToolValue
    cell: Cell
    object: int
    fill: str
    def __init__(self, id: _Optional[int] = ..., code: _Optional[str] = ..., severity: _Optional[int] = ..., score: _Optional[float] = ..., box: _Optional[_Union[Box, _Mapping]] = ..., box_mm: _Optional[_Union[Box, _Mapping]] = ..., region: _Optional[str] = ..., unit: _Optional[str] = ..., called: bool = ..., verdict: _Optional[_Union[Verdict, str]] = ..., mask: _Optional[_Union[Mask, _Mapping]] = ..., tool: _Optional[str] = ..., template_box: _Optional[_Union[Box, _Mapping]] = ..., count: _Optional[_Union[WrongCount, _Mapping]] = ..., polygon: _Optional[_Iterable[_Union[Point, _Mapping]]] = ..., value: _Optional[_Union[ToolValue, _Mapping]] = ..., cell: _Optional[_Union[Cell, _Mapping]] = ..., object: _Optional[int] = ..., fill: _Optional[str] = ..., **kwargs) -> None: ...

class Cell(_message.Message):
    __slots__ = ("row", "column")
    ROW_FIELD_NUMBER: _ClassVar[int]
    COLUMN_FIELD_NUMBER: _ClassVar[int]
    row: int
    column: int
    def __init__(self, row: _Optional[int] = ..., column: _Optional[int] = ...) -> None: ...

class CountRange(_message.Message):
    __slots__ = ("min", "max")
    MIN_FIELD_NUMBER: _ClassVar[int]
    MAX_FIELD_NUMBER: _ClassVar[int]
    min: int
    max: int
    def __init__(self, min: _Optional[int] = ..., max: _Optional[int] = ...) -> None: ...

class WrongCount(_message.Message):
    __slots__ = ("found", "expected")
    CLASS_FIELD_NUMBER: _ClassVar[int]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    EXPECTED_FIELD_NUMBER: _ClassVar[int]
    found: int
    expected: CountRange
    def __init__(self, found: _Optional[int] = ..., expected: _Optional[_Union[CountRange, _Mapping]] = ..., **kwargs) -> None: ...

class RegionResult(_message.Message):
    __slots__ = ("name", "tool", "model", "box", "crop", "verdict", "score", "values", "edges", "warning", "cell", "cause", "objects", "class_evidence")
    NAME_FIELD_NUMBER: _ClassVar[int]
    TOOL_FIELD_NUMBER: _ClassVar[int]
    MODEL_FIELD_NUMBER: _ClassVar[int]
    BOX_FIELD_NUMBER: _ClassVar[int]
    CROP_FIELD_NUMBER: _ClassVar[int]
    VERDICT_FIELD_NUMBER: _ClassVar[int]
    SCORE_FIELD_NUMBER: _ClassVar[int]
    VALUES_FIELD_NUMBER: _ClassVar[int]
    EDGES_FIELD_NUMBER: _ClassVar[int]
    WARNING_FIELD_NUMBER: _ClassVar[int]
    CELL_FIELD_NUMBER: _ClassVar[int]
    CAUSE_FIELD_NUMBER: _ClassVar[int]
    OBJECTS_FIELD_NUMBER: _ClassVar[int]
    CLASS_EVIDENCE_FIELD_NUMBER: _ClassVar[int]
    name: str
    tool: str
    model: ModelRef
    box: Box
    crop: Box
    verdict: Verdict
    score: float
    values: _containers.RepeatedCompositeFieldContainer[ToolValue]
    edges: _containers.RepeatedCompositeFieldContainer[Edge]
    warning: str
    cell: Cell
    cause: Problem
    objects: _containers.RepeatedCompositeFieldContainer[ObjectResult]
    class_evidence: ClassEvidence
    def __init__(self, name: _Optional[str] = ..., tool: _Optional[str] = ..., model: _Optional[_Union[ModelRef, _Mapping]] = ..., box: _Optional[_Union[Box, _Mapping]] = ..., crop: _Optional[_Union[Box, _Mapping]] = ..., verdict: _Optional[_Union[Verdict, str]] = ..., score: _Optional[float] = ..., values: _Optional[_Iterable[_Union[ToolValue, _Mapping]]] = ..., edges: _Optional[_Iterable[_Union[Edge, _Mapping]]] = ..., warning: _Optional[str] = ..., cell: _Optional[_Union[Cell, _Mapping]] = ..., cause: _Optional[_Union[Problem, _Mapping]] = ..., objects: _Optional[_Iterable[_Union[ObjectResult, _Mapping]]] = ..., class_evidence: _Optional[_Union[ClassEvidence, _Mapping]] = ...) -> None: ...

class ObjectResult(_message.Message):
    __slots__ = ("number", "box", "score", "verdict", "values", "finder_class", "finder_score", "class_evidence", "region")
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    BOX_FIELD_NUMBER: _ClassVar[int]
    CLASS_FIELD_NUMBER: _ClassVar[int]
    SCORE_FIELD_NUMBER: _ClassVar[int]
    VERDICT_FIELD_NUMBER: _ClassVar[int]
    VALUES_FIELD_NUMBER: _ClassVar[int]
    FINDER_CLASS_FIELD_NUMBER: _ClassVar[int]
    FINDER_SCORE_FIELD_NUMBER: _ClassVar[int]
    CLASS_EVIDENCE_FIELD_NUMBER: _ClassVar[int]
    REGION_FIELD_NUMBER: _ClassVar[int]
    number: int
    box: Box
    score: float
    verdict: Verdict
    values: _containers.RepeatedCompositeFieldContainer[ToolValue]
    finder_class: str
    finder_score: float
    class_evidence: ClassEvidence
    region: str
    def __init__(self, number: _Optional[int] = ..., box: _Optional[_Union[Box, _Mapping]] = ..., score: _Optional[float] = ..., verdict: _Optional[_Union[Verdict, str]] = ..., values: _Optional[_Iterable[_Union[ToolValue, _Mapping]]] = ..., finder_class: _Optional[str] = ..., finder_score: _Optional[float] = ..., class_evidence: _Optional[_Union[ClassEvidence, _Mapping]] = ..., region: _Optional[str] = ..., **kwargs) -> None: ...

class ClassEvidence(_message.Message):
    __slots__ = ("likeliest", "unsure")
    LIKELIEST_FIELD_NUMBER: _ClassVar[int]
    UNSURE_FIELD_NUMBER: _ClassVar[int]
    likeliest: _containers.RepeatedScalarFieldContainer[int]
    unsure: str
    def __init__(self, likeliest: _Optional[_Iterable[int]] = ..., unsure: _Optional[str] = ...) -> None: ...

class Edge(_message.Message):
    __slots__ = ("to", "radius")
    FROM_FIELD_NUMBER: _ClassVar[int]
    TO_FIELD_NUMBER: _ClassVar[int]
    RADIUS_FIELD_NUMBER: _ClassVar[int]
    to: Point
    radius: float
    def __init__(self, to: _Optional[_Union[Point, _Mapping]] = ..., radius: _Optional[float] = ..., **kwargs) -> None: ...

class Point(_message.Message):
    __slots__ = ("x", "y")
    X_FIELD_NUMBER: _ClassVar[int]
    Y_FIELD_NUMBER: _ClassVar[int]
    x: float
    y: float
    def __init__(self, x: _Optional[float] = ..., y: _Optional[float] = ...) -> None: ...

class ToolValue(_message.Message):
    __slots__ = ("name", "number", "unit", "min", "max", "text", "nominal")
    NAME_FIELD_NUMBER: _ClassVar[int]
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    UNIT_FIELD_NUMBER: _ClassVar[int]
    MIN_FIELD_NUMBER: _ClassVar[int]
    MAX_FIELD_NUMBER: _ClassVar[int]
    TEXT_FIELD_NUMBER: _ClassVar[int]
    NOMINAL_FIELD_NUMBER: _ClassVar[int]
    name: str
    number: float
    unit: str
    min: float
    max: float
    text: str
    nominal: float
    def __init__(self, name: _Optional[str] = ..., number: _Optional[float] = ..., unit: _Optional[str] = ..., min: _Optional[float] = ..., max: _Optional[float] = ..., text: _Optional[str] = ..., nominal: _Optional[float] = ...) -> None: ...

class CodeReading(_message.Message):
    __slots__ = ("tool", "region", "text", "serial", "lot", "fault", "detail", "product", "serials")
    class ProductEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    TOOL_FIELD_NUMBER: _ClassVar[int]
    REGION_FIELD_NUMBER: _ClassVar[int]
    TEXT_FIELD_NUMBER: _ClassVar[int]
    SERIAL_FIELD_NUMBER: _ClassVar[int]
    LOT_FIELD_NUMBER: _ClassVar[int]
    FAULT_FIELD_NUMBER: _ClassVar[int]
    DETAIL_FIELD_NUMBER: _ClassVar[int]
    PRODUCT_FIELD_NUMBER: _ClassVar[int]
    SERIALS_FIELD_NUMBER: _ClassVar[int]
    tool: str
    region: str
    text: str
    serial: str
    lot: str
    fault: str
    detail: str
    product: _containers.ScalarMap[str, str]
    serials: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, tool: _Optional[str] = ..., region: _Optional[str] = ..., text: _Optional[str] = ..., serial: _Optional[str] = ..., lot: _Optional[str] = ..., fault: _Optional[str] = ..., detail: _Optional[str] = ..., product: _Optional[_Mapping[str, str]] = ..., serials: _Optional[_Iterable[str]] = ...) -> None: ...

class Pose(_message.Message):
    __slots__ = ("x", "y", "angle", "score")
    X_FIELD_NUMBER: _ClassVar[int]
    Y_FIELD_NUMBER: _ClassVar[int]
    ANGLE_FIELD_NUMBER: _ClassVar[int]
    SCORE_FIELD_NUMBER: _ClassVar[int]
    x: float
    y: float
    angle: float
    score: float
    def __init__(self, x: _Optional[float] = ..., y: _Optional[float] = ..., angle: _Optional[float] = ..., score: _Optional[float] = ...) -> None: ...

class Mask(_message.Message):
    __slots__ = ("width", "height", "counts")
    WIDTH_FIELD_NUMBER: _ClassVar[int]
    HEIGHT_FIELD_NUMBER: _ClassVar[int]
    COUNTS_FIELD_NUMBER: _ClassVar[int]
    width: int
    height: int
    counts: str
    def __init__(self, width: _Optional[int] = ..., height: _Optional[int] = ..., counts: _Optional[str] = ...) -> None: ...

class Heatmap(_message.Message):
    __slots__ = ("png", "area", "low", "high")
    PNG_FIELD_NUMBER: _ClassVar[int]
    AREA_FIELD_NUMBER: _ClassVar[int]
    LOW_FIELD_NUMBER: _ClassVar[int]
    HIGH_FIELD_NUMBER: _ClassVar[int]
    png: bytes
    area: Box
    low: float
    high: float
    def __init__(self, png: _Optional[bytes] = ..., area: _Optional[_Union[Box, _Mapping]] = ..., low: _Optional[float] = ..., high: _Optional[float] = ...) -> None: ...

class ImageStats(_message.Message):
    __slots__ = ("width", "height", "mean", "contrast", "sharpness", "aligned", "shift_x", "shift_y", "repeated", "pose", "misshapen", "sharpness_scale", "part_is_cut", "is_window")
    WIDTH_FIELD_NUMBER: _ClassVar[int]
    HEIGHT_FIELD_NUMBER: _ClassVar[int]
    MEAN_FIELD_NUMBER: _ClassVar[int]
    CONTRAST_FIELD_NUMBER: _ClassVar[int]
    SHARPNESS_FIELD_NUMBER: _ClassVar[int]
    ALIGNED_FIELD_NUMBER: _ClassVar[int]
    SHIFT_X_FIELD_NUMBER: _ClassVar[int]
    SHIFT_Y_FIELD_NUMBER: _ClassVar[int]
    REPEATED_FIELD_NUMBER: _ClassVar[int]
    POSE_FIELD_NUMBER: _ClassVar[int]
    MISSHAPEN_FIELD_NUMBER: _ClassVar[int]
    SHARPNESS_SCALE_FIELD_NUMBER: _ClassVar[int]
    PART_IS_CUT_FIELD_NUMBER: _ClassVar[int]
    IS_WINDOW_FIELD_NUMBER: _ClassVar[int]
    width: int
    height: int
    mean: float
    contrast: float
    sharpness: float
    aligned: bool
    shift_x: float
    shift_y: float
    repeated: bool
    pose: Pose
    misshapen: bool
    sharpness_scale: int
    part_is_cut: bool
    is_window: bool
    def __init__(self, width: _Optional[int] = ..., height: _Optional[int] = ..., mean: _Optional[float] = ..., contrast: _Optional[float] = ..., sharpness: _Optional[float] = ..., aligned: bool = ..., shift_x: _Optional[float] = ..., shift_y: _Optional[float] = ..., repeated: bool = ..., pose: _Optional[_Union[Pose, _Mapping]] = ..., misshapen: bool = ..., sharpness_scale: _Optional[int] = ..., part_is_cut: bool = ..., is_window: bool = ...) -> None: ...

class Timings(_message.Message):
    __slots__ = ("receive", "queue", "decode", "compute_input", "compute_infer", "compute_output", "forward", "commit")
    RECEIVE_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    DECODE_FIELD_NUMBER: _ClassVar[int]
    COMPUTE_INPUT_FIELD_NUMBER: _ClassVar[int]
    COMPUTE_INFER_FIELD_NUMBER: _ClassVar[int]
    COMPUTE_OUTPUT_FIELD_NUMBER: _ClassVar[int]
    FORWARD_FIELD_NUMBER: _ClassVar[int]
    COMMIT_FIELD_NUMBER: _ClassVar[int]
    receive: _duration_pb2.Duration
    queue: _duration_pb2.Duration
    decode: _duration_pb2.Duration
    compute_input: _duration_pb2.Duration
    compute_infer: _duration_pb2.Duration
    compute_output: _duration_pb2.Duration
    forward: _duration_pb2.Duration
    commit: _duration_pb2.Duration
    def __init__(self, receive: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., queue: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., decode: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., compute_input: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., compute_infer: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., compute_output: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., forward: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., commit: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class ModelRef(_message.Message):
    __slots__ = ("name", "version", "digest")
    NAME_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    DIGEST_FIELD_NUMBER: _ClassVar[int]
    name: str
    version: str
    digest: str
    def __init__(self, name: _Optional[str] = ..., version: _Optional[str] = ..., digest: _Optional[str] = ...) -> None: ...

class RecipeRef(_message.Message):
    __slots__ = ("name", "revision", "digest")
    NAME_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    DIGEST_FIELD_NUMBER: _ClassVar[int]
    name: str
    revision: int
    digest: str
    def __init__(self, name: _Optional[str] = ..., revision: _Optional[int] = ..., digest: _Optional[str] = ...) -> None: ...

class Judgement(_message.Message):
    __slots__ = ("role", "verdict", "source", "reason", "detail", "defects", "image_stats", "model", "recipe", "node", "timings", "at", "heatmap", "device", "regions", "codes", "spot_check", "spot_check_chance", "cause", "eject_only", "variant", "lighting_note")
    ROLE_FIELD_NUMBER: _ClassVar[int]
    VERDICT_FIELD_NUMBER: _ClassVar[int]
    SOURCE_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    DETAIL_FIELD_NUMBER: _ClassVar[int]
    DEFECTS_FIELD_NUMBER: _ClassVar[int]
    IMAGE_STATS_FIELD_NUMBER: _ClassVar[int]
    MODEL_FIELD_NUMBER: _ClassVar[int]
    RECIPE_FIELD_NUMBER: _ClassVar[int]
    NODE_FIELD_NUMBER: _ClassVar[int]
    TIMINGS_FIELD_NUMBER: _ClassVar[int]
    AT_FIELD_NUMBER: _ClassVar[int]
    HEATMAP_FIELD_NUMBER: _ClassVar[int]
    DEVICE_FIELD_NUMBER: _ClassVar[int]
    REGIONS_FIELD_NUMBER: _ClassVar[int]
    CODES_FIELD_NUMBER: _ClassVar[int]
    SPOT_CHECK_FIELD_NUMBER: _ClassVar[int]
    SPOT_CHECK_CHANCE_FIELD_NUMBER: _ClassVar[int]
    CAUSE_FIELD_NUMBER: _ClassVar[int]
    EJECT_ONLY_FIELD_NUMBER: _ClassVar[int]
    VARIANT_FIELD_NUMBER: _ClassVar[int]
    LIGHTING_NOTE_FIELD_NUMBER: _ClassVar[int]
    role: Role
    verdict: Verdict
    source: Source
    reason: str
    detail: str
    defects: _containers.RepeatedCompositeFieldContainer[Defect]
    image_stats: ImageStats
    model: ModelRef
    recipe: RecipeRef
    node: str
    timings: Timings
    at: _timestamp_pb2.Timestamp
    heatmap: Heatmap
    device: str
    regions: _containers.RepeatedCompositeFieldContainer[RegionResult]
    codes: _containers.RepeatedCompositeFieldContainer[CodeReading]
    spot_check: bool
    spot_check_chance: float
    cause: Problem
    eject_only: bool
    variant: str
    lighting_note: str
    def __init__(self, role: _Optional[_Union[Role, str]] = ..., verdict: _Optional[_Union[Verdict, str]] = ..., source: _Optional[_Union[Source, str]] = ..., reason: _Optional[str] = ..., detail: _Optional[str] = ..., defects: _Optional[_Iterable[_Union[Defect, _Mapping]]] = ..., image_stats: _Optional[_Union[ImageStats, _Mapping]] = ..., model: _Optional[_Union[ModelRef, _Mapping]] = ..., recipe: _Optional[_Union[RecipeRef, _Mapping]] = ..., node: _Optional[str] = ..., timings: _Optional[_Union[Timings, _Mapping]] = ..., at: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., heatmap: _Optional[_Union[Heatmap, _Mapping]] = ..., device: _Optional[str] = ..., regions: _Optional[_Iterable[_Union[RegionResult, _Mapping]]] = ..., codes: _Optional[_Iterable[_Union[CodeReading, _Mapping]]] = ..., spot_check: bool = ..., spot_check_chance: _Optional[float] = ..., cause: _Optional[_Union[Problem, _Mapping]] = ..., eject_only: bool = ..., variant: _Optional[str] = ..., lighting_note: _Optional[str] = ...) -> None: ...

class EffectiveVerdict(_message.Message):
    __slots__ = ("verdict", "source", "reason")
    VERDICT_FIELD_NUMBER: _ClassVar[int]
    SOURCE_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    verdict: Verdict
    source: Source
    reason: str
    def __init__(self, verdict: _Optional[_Union[Verdict, str]] = ..., source: _Optional[_Union[Source, str]] = ..., reason: _Optional[str] = ...) -> None: ...

class StationHolder(_message.Message):
    __slots__ = ("line", "station", "node", "address", "term", "confirmed")
    LINE_FIELD_NUMBER: _ClassVar[int]
    STATION_FIELD_NUMBER: _ClassVar[int]
    NODE_FIELD_NUMBER: _ClassVar[int]
    ADDRESS_FIELD_NUMBER: _ClassVar[int]
    TERM_FIELD_NUMBER: _ClassVar[int]
    CONFIRMED_FIELD_NUMBER: _ClassVar[int]
    line: str
    station: str
    node: str
    address: str
    term: int
    confirmed: bool
    def __init__(self, line: _Optional[str] = ..., station: _Optional[str] = ..., node: _Optional[str] = ..., address: _Optional[str] = ..., term: _Optional[int] = ..., confirmed: bool = ...) -> None: ...

class Rate(_message.Message):
    __slots__ = ("value", "low", "high", "count", "of")
    VALUE_FIELD_NUMBER: _ClassVar[int]
    LOW_FIELD_NUMBER: _ClassVar[int]
    HIGH_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    OF_FIELD_NUMBER: _ClassVar[int]
    value: float
    low: float
    high: float
    count: int
    of: int
    def __init__(self, value: _Optional[float] = ..., low: _Optional[float] = ..., high: _Optional[float] = ..., count: _Optional[int] = ..., of: _Optional[int] = ...) -> None: ...

class Problem(_message.Message):
    __slots__ = ("code", "subject", "params", "text")
    class ParamsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    CODE_FIELD_NUMBER: _ClassVar[int]
    SUBJECT_FIELD_NUMBER: _ClassVar[int]
    PARAMS_FIELD_NUMBER: _ClassVar[int]
    TEXT_FIELD_NUMBER: _ClassVar[int]
    code: str
    subject: str
    params: _containers.ScalarMap[str, str]
    text: str
    def __init__(self, code: _Optional[str] = ..., subject: _Optional[str] = ..., params: _Optional[_Mapping[str, str]] = ..., text: _Optional[str] = ...) -> None: ...

class PartRefusal(_message.Message):
    __slots__ = ("code", "problem", "detail")
    CODE_FIELD_NUMBER: _ClassVar[int]
    PROBLEM_FIELD_NUMBER: _ClassVar[int]
    DETAIL_FIELD_NUMBER: _ClassVar[int]
    code: str
    problem: Problem
    detail: str
    def __init__(self, code: _Optional[str] = ..., problem: _Optional[_Union[Problem, _Mapping]] = ..., detail: _Optional[str] = ...) -> None: ...

class PixelSize(_message.Message):
    __slots__ = ("width", "height")
    WIDTH_FIELD_NUMBER: _ClassVar[int]
    HEIGHT_FIELD_NUMBER: _ClassVar[int]
    width: int
    height: int
    def __init__(self, width: _Optional[int] = ..., height: _Optional[int] = ...) -> None: ...

class Belt(_message.Message):
    __slots__ = ("frame", "box", "direction", "line", "max_speed", "part", "window", "small_frame")
    FRAME_FIELD_NUMBER: _ClassVar[int]
    BOX_FIELD_NUMBER: _ClassVar[int]
    DIRECTION_FIELD_NUMBER: _ClassVar[int]
    LINE_FIELD_NUMBER: _ClassVar[int]
    MAX_SPEED_FIELD_NUMBER: _ClassVar[int]
    PART_FIELD_NUMBER: _ClassVar[int]
    WINDOW_FIELD_NUMBER: _ClassVar[int]
    SMALL_FRAME_FIELD_NUMBER: _ClassVar[int]
    frame: PixelSize
    box: Box
    direction: str
    line: float
    max_speed: float
    part: PixelSize
    window: PixelSize
    small_frame: PixelSize
    def __init__(self, frame: _Optional[_Union[PixelSize, _Mapping]] = ..., box: _Optional[_Union[Box, _Mapping]] = ..., direction: _Optional[str] = ..., line: _Optional[float] = ..., max_speed: _Optional[float] = ..., part: _Optional[_Union[PixelSize, _Mapping]] = ..., window: _Optional[_Union[PixelSize, _Mapping]] = ..., small_frame: _Optional[_Union[PixelSize, _Mapping]] = ...) -> None: ...

class BeltWindow(_message.Message):
    __slots__ = ("part", "place", "cut", "video_time", "origin")
    PART_FIELD_NUMBER: _ClassVar[int]
    PLACE_FIELD_NUMBER: _ClassVar[int]
    CUT_FIELD_NUMBER: _ClassVar[int]
    VIDEO_TIME_FIELD_NUMBER: _ClassVar[int]
    ORIGIN_FIELD_NUMBER: _ClassVar[int]
    part: Box
    place: Box
    cut: bool
    video_time: _duration_pb2.Duration
    origin: Point
    def __init__(self, part: _Optional[_Union[Box, _Mapping]] = ..., place: _Optional[_Union[Box, _Mapping]] = ..., cut: bool = ..., video_time: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., origin: _Optional[_Union[Point, _Mapping]] = ...) -> None: ...
