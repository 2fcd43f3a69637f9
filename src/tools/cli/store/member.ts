import { readTextFile } from '../../../base/config/node/text-file.js';
import { parseAddress } from '../../../base/core/address.js';
import { systemClock } from '../../../base/core/system.js';
import { deferred, unlessAborted } from '../../../base/waiting/index.js';
import type { FileJournal } from '../../../io/storage/file/file-journal.js';
import { seePage } from '../../../replication/log/log-errors.js';
import type { MemberProblem } from '../../../replication/log/problems.js';
import { every } from '../../../replication/state/every.js';
import type { App } from '../../../services/app/app.js';
import { GROUP as APP } from '../../../services/app/embedded/state.js';
import { openApp } from '../../../services/app/node/open.js';
import type { StoreMember } from '../../../services/coordination/embedded/replica.js';
import { openStore } from '../../../services/coordination/node/member.js';
import { GROUP as JOBS, type MemberJobs } from '../../../services/jobs/embedded/replica.js';
import { openJobs } from '../../../services/jobs/node/member.js';
import { GROUP as STREAMS, type MemberStreams } from '../../../services/stream/embedded/replica.js';
import { openStreams } from '../../../services/stream/node/member.js';
import { openInspection, type OpenInspection, type OpenInspectionOptions } from '../../inspect/node/open.js';
import { capacityMetrics } from '../../metrics/collectors/capacity.js';
import { jobMetrics } from '../../metrics/collectors/jobs.js';
import { raftMetrics, sessionMetrics, storeMetrics } from '../../metrics/collectors/raft.js';
import { streamMetrics } from '../../metrics/collectors/streams.js';
import { Metrics } from '../../metrics/metrics.js';
import { readJournalKeys } from '../journal-keys.js';
import { untilSignal, type Streams } from '../shell.js';
import { asText } from '../terminal.js';
import type { StartCommand } from './cluster-arguments.js';
import { connectionOf } from './connect.js';
import { serveEtcd } from './etcd.js';

/** Prints an event as JSON or as text. */
type Tell = (data: object, text: string) => void;

type MemberApp = App & Pick<MemberJobs, 'member'> & { readonly store: StoreMember };
type Kept = StoreMember | MemberJobs | MemberStreams | MemberApp;
type Member = StoreMember | MemberJobs['member'];

const memberOf = (kept: Kept): Member => ('member' in kept ? kept.member : kept);

/**
 * The interval of problem checks, in milliseconds. A problem must appear in two consecutive checks, which filters out
 * elections.
 */
const LOOK_MS = 3000;

/**
 * Runs a member until the process gets a shutdown signal.
 *
 * @throws the error if the member cannot start, or fails later
 */
export async function runMember(call: StartCommand, { out, error }: Streams): Promise<void> {
  const tell: Tell = (data, text) => out(`${call.json ? JSON.stringify({ id, ...data }) : asText(text)}\n`);
  const { id, rejoin, listen, store, tokenFile } = call;
  const token = tokenFile === null ? {} : { token: (await readTextFile(tokenFile)).trim() };
  const guards = { hosts: call.hosts, ...token };
  if (rejoin) error(`quorate: ${id} will ask to rejoin the cluster if its directory is empty\n`);
  const early = rejoin ? null : untilSignal(); // a rejoin may take long, so let signals kill the process until it is done
  const address = store.members[id] ?? (await connectionOf(store)).members[id];
  const kept = await open(call);
  const member = memberOf(kept);
  const stopped = early ?? untilSignal();
  const failure = deferred<never>();
  member.node.on('failed', failure.reject);
  const ended = unlessAborted(failure.promise, stopped).catch((reason: unknown) =>
    stopped.aborted ? null : { reason },
  );
  const opened: { close(): unknown }[] = [kept];
  try {
    for (const group of (member.journal as FileJournal).groupsWithData())
      if (group !== call.keeps)
        error(
          `quorate: PROBLEM ${id} runs the group ${call.keeps}, but its directory also has ${group}; check --group\n`,
        );
    const keys = 'store' in kept ? kept.store : kept;
    if (call.etcdPort !== null && !('member' in keys)) opened.push(await serveEtcd(keys, call.etcdPort, call, guards));
    const page = call.http && (await openPage(kept, { ...call.http, ...guards }, tell));
    if (page !== null) opened.push(page);
    const where = `${id} listens on ${listen ?? address}${page === null ? '' : `, with its page at ${page.url}`}`;
    tell({ state: 'started', ...(page !== null && { url: page.url }) }, `${where}; waiting for the others`);
    tellChanges(member, tell);
    opened.push({ close: tellProblems(member, address, error) });
    const failed = await ended;
    if (failed !== null) throw failed.reason;
  } finally {
    for (const part of opened.reverse()) await part.close();
  }
  tell({ state: 'stopped' }, `${id} has stopped`);
}

async function open(call: StartCommand): Promise<Kept> {
  const { keeps, id, directory, keys, join, rejoin, moved, store, listen, maxBytes, maxKeys, statefulSet } = call;
  const { members, ...connection } = await connectionOf(store);
  const own = { id, join, rejoin, moved };
  const options = {
    ...{ directory, ...connection },
    ...(keys !== null && { encryption: await readJournalKeys(keys) }),
    ...(listen !== null && { listen: parseAddress('--listen', listen) }),
    ...(call.failback !== null && { failback: { to: call.failback } }),
    ...(maxBytes !== null && { maxBytes }),
    ...(maxKeys !== null && { maxKeys }),
  };
  if (keeps === APP)
    return (await openApp(store.app?.url, { ...options, ...(statefulSet ? { statefulSet } : own) })) as MemberApp;
  const who = statefulSet ? { statefulSet } : { ...own, members };
  return { store: openStore, [JOBS]: openJobs, [STREAMS]: openStreams }[keeps]({ ...options, ...who });
}

function openPage(kept: Kept, options: OpenInspectionOptions, tell: Tell): Promise<OpenInspection> {
  const onCommand = (command: object): void => tell({ command }, `command ${JSON.stringify(command)}`);
  if ('store' in kept) return openInspection(kept, { ...options, onCommand });
  const metrics = new Metrics();
  metrics.add(raftMetrics(memberOf(kept)));
  const quiet = { onError: () => {} }; // problems are printed separately
  if (!('member' in kept)) metrics.add(storeMetrics(kept));
  else if ('queue' in kept) metrics.add(jobMetrics(kept, quiet));
  else metrics.add(streamMetrics(kept, quiet));
  metrics.add(sessionMetrics(memberOf(kept)));
  metrics.add(capacityMetrics(memberOf(kept)));
  const name = 'member' in kept ? ('queue' in kept ? JOBS : STREAMS) : 'store';
  return openInspection({ [name]: kept }, { ...options, metrics, onCommand });
}

/** Prints leader changes, and changes of this member's role. */
function tellChanges({ node }: Member, tell: Tell): void {
  const roleOf = (): string => {
    const { id, members, learners } = node.status();
    return members.includes(id) ? 'a voter' : learners.includes(id) ? 'a learner' : 'no member';
  };
  let [toldLeader, toldRole] = [null as string | null, roleOf()];
  const look = (): void => {
    const [{ id, leader }, role] = [node.status(), roleOf()];
    if (role !== toldRole) tell({ role: role.replace('a ', '') }, `${id} is ${role} now`);
    if (leader !== toldLeader) tell({ leader }, leader === null ? 'no member leads' : `${leader} leads`);
    [toldLeader, toldRole] = [leader, role];
  };
  look(); // a lone member may lead already
  node.on('leader', look).on('members', look);
}

/**
 * Detects a member whose address differs from the one in the log. It works while it dials out, but is unreachable at
 * the next election.
 */
function addressProblems({ node }: Member, given: string | undefined): MemberProblem[] {
  const { id, addresses } = node.status();
  const stored = addresses[id];
  if (typeof stored !== 'string' || stored === given) return [];
  const message = `${id} was started at ${given}, but the other members connect to it at ${stored}`;
  const remedy = `if it has moved, start it with --moved; otherwise correct its --member ${seePage('new-addresses')}`;
  return [{ member: id, reason: 'invalid-address', message, remedy }];
}

/**
 * Prints each persistent problem once, and a message when all are resolved. Returns a function that stops the checks.
 */
function tellProblems(member: Member, address: string | undefined, print: Streams['error']): () => void {
  const keyOf = ({ member: id, reason }: MemberProblem): string => `${id} ${reason}`;
  let [seen, told] = [new Set<string>(), new Set<string>()];
  return every(systemClock, LOOK_MS, async () => {
    const problems = [...member.status().problems, ...addressProblems(member, address)];
    const lasting = problems.filter((problem) => seen.has(keyOf(problem)));
    for (const problem of lasting.filter((one) => !told.has(keyOf(one))))
      print(`quorate: PROBLEM ${asText(`${problem.message}; ${problem.remedy}`)}\n`);
    if (told.size > 0 && problems.length === 0) print('quorate: all problems are resolved\n');
    seen = new Set(problems.map(keyOf));
    if (lasting.length > 0 || problems.length === 0) told = new Set(lasting.map(keyOf));
  });
}
