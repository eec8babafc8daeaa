"""mosec, as its guide has it: a worker class, with dynamic batches where max_batch_size is above 1."""

import steel
from mosec import Server, Worker


class Steel(Worker):
    def __init__(self):
        self.network = steel.session()

    def deserialize(self, data):
        return steel.decode(data)

    def forward(self, data):
        if steel.BATCH == 1:
            return {"class": steel.classify(self.network, [data])[0]}
        return [{"class": c} for c in steel.classify(self.network, data)]


if __name__ == "__main__":
    server = Server()
    server.append_worker(Steel, num=steel.WORKERS, max_batch_size=steel.BATCH, max_wait_time=steel.WAIT_MS)
    server.run()
