/**
 * Implements `quorate cluster start`: runs a cluster member, with an optional status page and etcd gateway, and logs
 * its role changes and problems.
 */
import { parseAddress } from '../../../core/address.ts';
import { readTextFile } from '../../../core/node/text-file.ts';
import { systemClock } from '../../../core/system.ts';
import { unlessAborted } from '../../../core/waiting/index.ts';
import { seeRecoveryGuide } from '../../../host/log/log-errors.ts';
import type { MemberProblem } from '../../../host/log/problems.ts';
import { every } from '../../../host/requests/every.ts';
import type { RunningApp } from '../../../services/app/app.ts';
import { GROUP as APP } from '../../../services/app/embedded/state.ts';
import { openApp } from '../../../services/app/node/open.ts';
import type { StoreMember } from '../../../services/coordination/embedded/replica.ts';
import { openStore } from '../../../services/coordination/node/member.ts';
import { GROUP as JOBS, type MemberJobs } from '../../../services/jobs/embedded/replica.ts';
import { openJobs } from '../../../services/jobs/node/member.ts';
import { GROUP as STREAMS, type MemberStreams } from '../../../services/stream/embedded/replica.ts';
import { openStreams } from '../../../services/stream/node/member.ts';
import type { FileJournal } from '../../../storage/file/file-journal.ts';
import { openInspection, type OpenInspection, type OpenInspectionOptions } from '../../inspect/node/open.ts';
import { capacityMetrics } from '../../metrics/collectors/capacity.ts';
import { jobMetrics } from '../../metrics/collectors/jobs.ts';
import { raftMetrics, sessionMetrics, storeMetrics } from '../../metrics/collectors/raft.ts';
import { streamMetrics } from '../../metrics/collectors/streams.ts';
import { Metrics } from '../../metrics/metrics.ts';
import { readJournalKeys } from '../journal-keys.ts';
import { shutdownSignal, type Streams } from '../shell.ts';
import { escapeControls } from '../terminal.ts';
import type { StartCommand } from './cluster-arguments.ts';
import { resolveConnection } from './connect.ts';
import { serveEtcd } from './etcd.ts';

/** Prints an event as JSON or as text. */
type PrintEvent = (data: object, text: string) => void;

type MemberApp = RunningApp & Pick<MemberJobs, 'member'> & { readonly store: StoreMember };
type HostedService = StoreMember | MemberJobs | MemberStreams | MemberApp;
type Member = StoreMember | MemberJobs['member'];

const memberOf = (service: HostedService): Member => ('member' in service ? service.member : service);

/**
 * The interval of problem checks, in milliseconds. A problem must appear in two consecutive checks, which filters out
 * elections.
 */
const CHECK_INTERVAL_MS = 3000;

/**
 * Runs a member until the process gets a shutdown signal.
 *
 * @throws the error if the member cannot start, or fails later
 */
export async function runMember(args: StartCommand, { out, error }: Streams): Promise<void> {
  const print: PrintEvent = (data, text) =>
    out(`${args.json ? JSON.stringify({ id, ...data }) : escapeControls(text)}\n`);
  const { id, rejoin, listen, store, tokenFile } = args;
  const token = tokenFile === null ? {} : { token: (await readTextFile(tokenFile)).trim() };
  const accessOptions = { hosts: args.hosts, ...token };
  if (rejoin) error(`quorate: ${id} will ask to rejoin the cluster if its directory is empty\n`);
  // A rejoin may block for a long time, so install the signal handlers only afterwards. Until then, Ctrl-C kills the
  // process.
  const earlySignal = rejoin ? null : shutdownSignal();
  const address = store.members[id] ?? (await resolveConnection(store)).members[id];
  const service = await open(args);
  const member = memberOf(service);
  const stopped = earlySignal ?? shutdownSignal();
  const failure = Promise.withResolvers<never>();
  member.node.on('failed', failure.reject);
  const ended = unlessAborted(failure.promise, stopped).catch((reason: unknown) =>
    stopped.aborted ? null : { reason },
  );
  const resources: { close(): unknown }[] = [service];
  try {
    for (const group of (member.journal as FileJournal).groupsWithData())
      if (group !== args.service)
        error(
          `quorate: PROBLEM ${id} runs the group ${args.service}, but its directory also has ${group}; check --group\n`,
        );
    const keyValueStore = 'store' in service ? service.store : service;
    if (args.etcdPort !== null && !('member' in keyValueStore))
      resources.push(await serveEtcd(keyValueStore, args.etcdPort, args, accessOptions));
    const page = args.http && (await openPage(service, { ...args.http, ...accessOptions }, print));
    if (page !== null) resources.push(page);
    const where = `${id} listens on ${listen ?? address}${page === null ? '' : `, with its page at ${page.url}`}`;
    print({ state: 'started', ...(page !== null && { url: page.url }) }, `${where}; waiting for the others`);
    printChanges(member, print);
    resources.push({ close: printProblems(member, address, error) });
    const failed = await ended;
    if (failed !== null) throw failed.reason;
  } finally {
    for (const part of resources.reverse()) await part.close();
  }
  print({ state: 'stopped' }, `${id} has stopped`);
}

async function open(args: StartCommand): Promise<HostedService> {
  const {
    service: hostedPart,
    id,
    directory,
    keys,
    join,
    rejoin,
    moved,
    store,
    listen,
    maxBytes,
    maxKeys,
    statefulSet,
  } = args;
  const { members, ...connection } = await resolveConnection(store);
  const identity = { id, join, rejoin, moved };
  const options = {
    ...(args.noSecret && { secret: null }),
    ...{ directory, ...connection },
    ...(keys !== null && { encryption: await readJournalKeys(keys) }),
    ...(listen !== null && { listen: parseAddress('--listen', listen) }),
    ...(args.failback !== null && { failback: { to: args.failback } }),
    ...(maxBytes !== null && { maxBytes }),
    ...(maxKeys !== null && { maxKeys }),
  };
  if (hostedPart === APP)
    return (await openApp(store.app?.url, { ...options, ...(statefulSet ? { statefulSet } : identity) })) as MemberApp;
  const membership = statefulSet ? { statefulSet } : { ...identity, members };
  return { store: openStore, [JOBS]: openJobs, [STREAMS]: openStreams }[hostedPart]({ ...options, ...membership });
}

function openPage(service: HostedService, options: OpenInspectionOptions, print: PrintEvent): Promise<OpenInspection> {
  const onCommand = (command: object): void => print({ command }, `command ${JSON.stringify(command)}`);
  if ('store' in service) return openInspection(service, { ...options, onCommand });
  const metrics = new Metrics();
  metrics.add(raftMetrics(memberOf(service)));
  const quiet = { onError: () => {} }; // problems are printed separately
  if (!('member' in service)) metrics.add(storeMetrics(service));
  else if ('queue' in service) metrics.add(jobMetrics(service, quiet));
  else metrics.add(streamMetrics(service, quiet));
  metrics.add(sessionMetrics(memberOf(service)));
  metrics.add(capacityMetrics(memberOf(service)));
  const name = 'member' in service ? ('queue' in service ? JOBS : STREAMS) : 'store';
  return openInspection({ [name]: service }, { ...options, metrics, onCommand });
}

/** Prints leader changes, and changes of this member's role. */
function printChanges({ node }: Member, print: PrintEvent): void {
  const roleOf = (): string => {
    const { id, members, learners } = node.status();
    return members.includes(id) ? 'a voter' : learners.includes(id) ? 'a learner' : 'no member';
  };
  let [lastLeader, lastRole] = [null as string | null, roleOf()];
  const check = (): void => {
    const [{ id, leader }, role] = [node.status(), roleOf()];
    if (role !== lastRole) print({ role: role.replace('a ', '') }, `${id} is ${role} now`);
    if (leader !== lastLeader) print({ leader }, leader === null ? 'no member leads' : `${leader} leads`);
    [lastLeader, lastRole] = [leader, role];
  };
  check(); // a lone member may lead already
  node.on('leader', check).on('members', check);
}

/**
 * Reports a problem if this member's configured address differs from its address in the replicated log. Such a member
 * works over its outgoing connections, but is unreachable at the next election.
 */
function addressProblems({ node }: Member, configured: string | undefined): MemberProblem[] {
  const { id, addresses } = node.status();
  const storedAddress = addresses[id];
  if (typeof storedAddress !== 'string' || storedAddress === configured) return [];
  const message = `${id} was started at ${configured}, but the other members connect to it at ${storedAddress}`;
  const remedy = `if it has moved, start it with --moved; otherwise correct its --member ${seeRecoveryGuide('new-addresses')}`;
  return [{ member: id, reason: 'invalid-address', message, remedy }];
}

/**
 * Prints each persistent problem once, and a message when all are resolved. Returns a function that stops the checks.
 */
function printProblems(member: Member, address: string | undefined, print: Streams['error']): () => void {
  const keyOf = ({ member: id, reason }: MemberProblem): string => `${id} ${reason}`;
  let [seen, printed] = [new Set<string>(), new Set<string>()];
  return every(systemClock, CHECK_INTERVAL_MS, async () => {
    const problems = [...member.status().problems, ...addressProblems(member, address)];
    const persistent = problems.filter((problem) => seen.has(keyOf(problem)));
    for (const problem of persistent.filter((candidate) => !printed.has(keyOf(candidate))))
      print(`quorate: PROBLEM ${escapeControls(`${problem.message}; ${problem.remedy}`)}\n`);
    if (printed.size > 0 && problems.length === 0) print('quorate: all problems are resolved\n');
    seen = new Set(problems.map(keyOf));
    if (persistent.length > 0 || problems.length === 0) printed = new Set(persistent.map(keyOf));
  });
}
