"""Part of `make test SUITE=opcua`: asyncua uses a station through OPC 40100-1, with the server's own types."""

import asyncio
import json
import random
import sys

import assay_camera
from asyncua import ua
from lane import RECIPE, SIDE, paint
from plant import LINE, ROOT, Failure, Plant, check, until

from clients import UNKNOWN_RECIPE, Asyncua

STATION, OTHER_STATION = "aoi", "other"
OUTER, INNER = "VisionStateMachine", "VisionStateMachine/AutomaticModeStateMachine"
RESULTS, RECIPES = "ResultManagement", "RecipeManagement"
JOB_STARTED, STATE_CHANGED, RECIPE_PREPARED, READY, RESULT_READY = 1013, 1018, 1022, 1023, 1024
COMPLETED, FAILED = 1, 4
FIELDS = ["0:EventType", "0:Transition", "0:Transition/0:Id", "0:ToState", "0:ToState/0:Id"]
FIELDS += ["3:JobId", "3:ResultId", "3:PartId", "3:InternalRecipeId", "3:ResultState", "3:ResultContent"]


def int32(value):
    return ua.Variant(value, ua.VariantType.Int32)


def page(size=0, start=0):
    return ua.Variant(size, ua.VariantType.UInt32), ua.Variant(start, ua.VariantType.UInt32), int32(0)


class VisionSystem(Asyncua):
    async def open(self):
        await self.connect_when_served()
        await self.session.load_data_type_definitions()

    async def listen(self):
        self.events = []
        clauses = [
            ua.SimpleAttributeOperand(
                TypeDefinitionId=ua.NodeId(ua.ObjectIds.BaseEventType),
                BrowsePath=[ua.QualifiedName.from_string(name) for name in field.split("/")],
                AttributeId=ua.AttributeIds.Value,
            )
            for field in FIELDS
        ]
        subscription = await self.session.create_subscription(5, self)
        wanted = ua.EventFilter(SelectClauses=clauses)
        await subscription.subscribe_events(self.node("VisionSystem"), evfilter=wanted, queuesize=1000)

    def event_notification(self, event):
        self.events.append({field: value.Value for field, value in zip(FIELDS, event.event_fields)})

    def events_of(self, kind):
        return [event for event in self.events if event["0:EventType"] == ua.NodeId(kind, 3)]

    async def event(self, kind, job):
        async def arrived():
            return [event for event in self.events_of(kind) if event["3:JobId"] == job]

        return (await until(f"the event {kind} of {job} arrives", arrived))[0]

    async def invoke(self, owner, method, *arguments):
        return await self.node(f"VisionSystem/{owner}").call_method(f"3:{method}", *arguments)

    async def reach(self, machine, want):
        """want is a state, or the name of a bad status."""

        async def reached():
            path = f"VisionSystem/{machine}/CurrentState"
            state, node = await self.session.read_attributes([self.node(path), self.node(f"{path}/Id")])
            if not state.StatusCode.is_good():
                return state.StatusCode.name == node.StatusCode.name == want
            return state.Value.Value.Text == await self.name_of(node.Value.Value) == want

        await until(f"{machine} is {want}", reached)

    async def name_of(self, node):
        return (await self.session.get_node(node).read_browse_name()).Name

    def prepare(self, recipe):
        ids = ua.RecipeIdExternalDataType(Id=recipe), ua.RecipeIdInternalDataType(Id="")
        return self.invoke(RECIPES, "PrepareRecipe", *ids)

    def start(self, serial, recipe="", method="StartSingleJob"):
        ids = ua.MeasIdDataType(Id="m"), ua.PartIdDataType(Id=serial), ua.RecipeIdExternalDataType(Id=recipe)
        return self.invoke(INNER, method, *ids, ua.ProductIdDataType(Id=""), ua.Variant([], ua.VariantType.Variant))

    def result(self, result_id, method="GetResultById"):
        return self.invoke(RESULTS, method, result_id, int32(0))

    async def serials(self, state=0, serial="", recipe="", measurement="", size=0, start=0):
        ids = [ua.MeasIdDataType(Id=measurement), ua.PartIdDataType(Id=serial)]
        ids += [ua.RecipeIdExternalDataType(Id=recipe), ua.RecipeIdInternalDataType(Id="")]
        ids += [ua.ConfigurationIdDataType(Id="")] * 2 + [ua.ProductIdDataType(Id=""), ua.JobIdDataType(Id="")]
        complete, _, _, results, _ = await self.invoke(
            RESULTS, "GetResultListFiltered", int32(state), *ids, *page(size, start)
        )
        return complete, [result.PartId.Id for result in results or []]


async def refused(status, call):
    try:
        answer = await call
    except ua.UaStatusCodeError as error:
        check(ua.StatusCode(error.code).name == status, f"got {error}, want {status}")
    else:
        raise Failure(f"got {answer}, want {status}")


def same(got, want):
    check(got == want, f"got {got}, want {want}")


def content(values):
    return [value.Value if isinstance(value, ua.Variant) else value for value in values]


async def check_recipes(plc):
    await plc.reach(INNER, "Initialized")
    await refused("BadInvalidState", plc.start("early"))
    same((await plc.prepare("99"))[1:], [False, -UNKNOWN_RECIPE])
    internal, completed, error = await plc.prepare("7")
    same((internal.Id, completed, error), ("tiny", True, 0))
    for prepared, want in [(1, ["tiny"]), (0, [])]:
        ids = ua.RecipeIdExternalDataType(Id="t*"), ua.ProductIdDataType(Id="")
        recipes = (await plc.invoke(RECIPES, "GetRecipeListFiltered", *ids, int32(prepared), *page()))[3]
        same([recipe.Id for recipe in recipes or []], want)


async def inspect(plc, camera, serial, defects):
    """Returns the job's ResultId. Without a number of defects, the job is aborted."""
    await plc.reach(INNER, "Ready")
    job, _ = await plc.start(serial, "tiny")
    await plc.reach(INNER, "SingleExecution")
    await refused("BadInvalidState", plc.start("second"))
    if defects is None:
        await plc.invoke(INNER, "Abort", int32(0), "")
    else:
        image = paint(defects, random.Random(serial))
        await asyncio.to_thread(camera.inspect, image, pixels="Mono8", size=(SIDE, SIDE))
    await plc.event(JOB_STARTED, job)
    await plc.event(READY, job)
    event = await plc.event(RESULT_READY, job)
    want = [defects == 0, {None: "UNDETERMINED", 0: "PASS"}.get(defects, "FAIL")]
    same((event["3:PartId"].Id, content(event["3:ResultContent"])[:2]), (serial, want))
    same(event["3:ResultState"], FAILED if defects is None else COMPLETED)
    _, result, _ = await plc.result(event["3:ResultId"])
    same((result.JobId, result.PartId.Id, content(result.ResultContent)[:2]), (job, serial, want))
    if defects is not None:
        same((event["3:InternalRecipeId"].Id, content(result.ResultContent)[3]), ("tiny", defects))
    return event["3:ResultId"]


async def check_history(plc, other, first, failed):
    """The slots no longer have these parts."""
    same(content((await plc.result(first))[1].ResultContent)[:2], [True, "PASS"])
    components = await plc.result(failed, "GetResultComponentsById")
    same((components[6].Id, content(components[15])[:2]), ("SN-1", [False, "FAIL"]))
    await refused("BadNotFound", plc.result(ua.ResultIdDataType(Id="unknown")))
    await refused("BadNotFound", other.result(first))
    same(await other.serials(), (True, []))
    same(await plc.serials(serial="SN-1", recipe="7"), (True, ["SN-1"]))
    same(await plc.serials(state=COMPLETED, size=2, start=1), (False, ["SN-8", "SN-7"]))
    await refused("BadInvalidArgument", plc.serials(measurement="m"))


async def check_refusals(plant, plc, first):
    await refused("BadInvalidState", plc.start("SN-X", "another"))
    await refused("BadNotImplemented", plc.start("SN-X", method="StartContinuous"))
    for method in ("Halt", "Reset"):
        await refused("BadNotImplemented", plc.invoke(OUTER, method, int32(0), ""))
    key = plant.folder / "viewer.assay"
    plant.assay("keys", "create", "viewer", "--role", "viewer", "--out", key)
    viewer = VisionSystem(plant, STATION, ("viewer", json.loads(key.read_text())["key"]))
    await viewer.connect_when_served()
    await viewer.result(first)
    await refused("BadUserAccessDenied", viewer.start("SN-X"))
    await refused("BadUserAccessDenied", viewer.prepare("7"))
    await viewer.close()


async def check_setup(plant, plc):
    plant.assay("stations", "setup", f"{LINE}/{STATION}", "--reason", "a new lens")
    await plc.reach(OUTER, "Preoperational")
    await plc.reach(INNER, "BadStateNotActive")
    await refused("BadInvalidState", plc.start("SN-X"))
    plant.assay("stations", "live", f"{LINE}/{STATION}", "--reason", "done")
    await plc.reach(OUTER, "Operational")


async def check_transitions(plc):
    check(plc.events_of(RECIPE_PREPARED), "no event says that the recipe is prepared")
    changes = plc.events_of(STATE_CHANGED)
    check(changes, "no event says that the state has changed")
    for event in changes:
        for field in ("0:Transition", "0:ToState"):
            same(await plc.name_of(event[f"{field}/0:Id"]), event[field].Text)


LAMP = f"""\
name: lamp
budget: 20s
image: {{size: [{SIDE}, {SIDE}]}}
regions: [{{name: led, tool: lit, box: [0, 0, 16, 16]}}]
tools: {{lit: {{brightness: {{min: 100}}}}}}
"""


async def check_values(plant, plc):
    """A good part has its values too."""
    await plc.listen()
    source = {"line": LINE, "station": OTHER_STATION, "camera": "c", "recipe": "lamp"}
    with assay_camera.connect(credential=plant.camera_credential, **source) as camera:
        await plc.reach(INNER, "Ready")
        job, _ = await plc.start("SN-lamp")
        await asyncio.to_thread(camera.inspect, paint(1, random.Random(1)), pixels="Mono8", size=(SIDE, SIDE))
        got = content((await plc.event(RESULT_READY, job))["3:ResultContent"])
        (number,) = await plc.read("LastRequest")
        want = [[number, 230, 100, float("inf")], [str(number), "led/brightness", "", ""]]
        same((got[0], got[8:]), (True, want))
        same(await plc.read(f"Slot{number % 8}/Values", f"Slot{number % 8}/ValueTexts"), want)


async def main(plant):
    (plant.folder / "recipes").mkdir()
    (plant.folder / "recipes/tiny.yaml").write_text(RECIPE)
    (plant.folder / "recipes/lamp.yaml").write_text(LAMP)
    await plant.start_node([STATION, OTHER_STATION], f"models.dir={ROOT}/benchmarks/models", "arming.timeout=2m")
    await plant.start_gateway()
    login = plant.create_key("plc")
    plc, other = VisionSystem(plant, STATION, login), VisionSystem(plant, OTHER_STATION, login)
    await plc.open()
    await other.connect_when_served()
    await plc.listen()
    await check_recipes(plc)
    source = {"line": LINE, "station": STATION, "camera": "c", "recipe": "tiny"}
    with assay_camera.connect(credential=plant.camera_credential, **source) as camera:
        ids = [await inspect(plc, camera, f"SN-{i}", i % 3) for i in range(10)]
        await check_history(plc, other, ids[0], ids[1])
        await check_refusals(plant, plc, ids[0])
        await inspect(plc, camera, "SN-0", 2)
        check(not content((await plc.result(ids[0]))[1].ResultContent)[0], "a run is OK after its serial has failed")
        await check_setup(plant, plc)
        await inspect(plc, camera, "SN-unseen", None)
    await plc.reach(OUTER, "Error")  # its camera has gone
    await check_transitions(plc)
    await check_values(plant, other)
    plant.node.kill()
    for machine in (OUTER, INNER):
        await plc.reach(machine, "BadNoCommunication")
    await refused("BadNoCommunication", plc.result(ids[-1]))
    await refused("BadNoCommunication", plc.start("SN-X"))
    await asyncio.gather(plc.close(), other.close())


if __name__ == "__main__":
    try:
        with Plant() as test_plant:
            asyncio.run(main(test_plant))
    except Failure as failure:
        sys.exit(f"test-opcua: OPC 40100-1: {failure}")
    print("test-opcua: OPC 40100-1 passed")
