/* A member or client process of a soak test. It exits with its parent, or on any unexpected error. */
import { dirname } from 'node:path';
import { seededRandom, streamOf } from '../../../src/core/random.ts';
import { sleep } from '../../../src/core/waiting/index.ts';
import { systemClock } from '../../../src/entries/core.ts';
import { openFileJournal } from '../../../src/entries/storage/file.ts';
import { openTcpTransport } from '../../../src/entries/transport/tcp.ts';
import { OperationLog } from '../../stress/soak/history.ts';
import type { ProcessStatus, SoakCommand, Setup } from '../../stress/soak/processes.ts';
import { WORKLOADS, type WorkloadContext } from '../../stress/soak/workloads.ts';

const setup = JSON.parse(process.argv[2]!) as Setup;
const { id, run, cluster, members, home } = setup;
const sendStatus = (update: ProcessStatus): void => void process.send!(update, () => {});
process.once('disconnect', () => process.exit(0));
if (!process.connected) process.exit(0);

async function openParts({ directory, port }: NonNullable<Setup['home']>): Promise<WorkloadContext['parts']> {
  const journal = await openFileJournal({ directory, cluster, node: id });
  const listen = { host: '127.0.0.1', port };
  return { journal, transport: await openTcpTransport({ id, cluster, listen, addresses: members }) };
}

const diary = new OperationLog(run, setup.diary);
const random = seededRandom(setup.seed, streamOf(run));
let uniqueCount = 0;
const unique = (): string => `${run}.${++uniqueCount}`;
const parts = home && (await openParts(home));
const workload = await WORKLOADS[setup.workload]({
  engine: setup.engine,
  cluster,
  members,
  parts,
  directory: home?.directory,
  folder: dirname(setup.diary),
  diary,
  random,
  unique,
});

let isWorking = true;
const loops = workload.steps.map(async (step) => {
  for (; isWorking; await sleep(systemClock, random() * 40)) await step();
});

/** Stops the workload, then adds a marker key. A process that sees the marker has all of this process's writes. */
async function stopWork(): Promise<void> {
  isWorking = false;
  await Promise.all(loops);
  for (let isAdded = false; !isAdded; await sleep(systemClock, 50)) {
    const key = `last-${unique()}`;
    isAdded = await diary.record({ op: 'add', key }, () => workload.add(key));
  }
  sendStatus({ isResting: true });
}

async function sendContents(): Promise<void> {
  for (; ; await sleep(systemClock, 100)) {
    // Can fail in a client, which queries the members.
    const contents = await Promise.resolve(workload.contents()).catch(() => undefined);
    if (contents !== undefined) return sendStatus({ contents });
  }
}

process.on('message', (command: SoakCommand) => void (command === 'rest' ? stopWork() : sendContents()));
for (; ; await sleep(systemClock, 100)) {
  const status = workload.status?.();
  if (status?.failed) throw status.failed;
  sendStatus({ answers: diary.answers, leads: status?.leader === id });
}
