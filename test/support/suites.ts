import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';

const SUITES = ['quick', 'system', 'long'] as const;

/** `quick` is `npm test`. The gate adds `system`, and `npm run test:long` has all three. */
export type Suite = (typeof SUITES)[number];

const root = new URL('../../', import.meta.url);

/** The suites that `TEST_SUITE` names. */
export function suitesOf(name = 'quick'): Suite[] {
  if (name === 'gate') return ['quick', 'system'];
  const suites = SUITES.filter((suite) => name === suite || name === 'all');
  if (suites.length === 0) throw new Error(`TEST_SUITE is "${name}"; choose one of: ${SUITES.join(', ')}, all, gate`);
  return suites;
}

/** The suite of a test file, determined by its name. */
export function suiteOfFile(file: string): Suite {
  return SUITES.find((suite) => file.endsWith(`.${suite}.test.ts`)) ?? 'quick';
}

/** All test files in a folder of the project. */
export function testFiles(folder = 'test'): string[] {
  return readdirSync(new URL(folder, root), { withFileTypes: true })
    .filter(({ name }) => name !== 'node_modules')
    .flatMap((entry) => (entry.isDirectory() ? testFiles(`${folder}/${entry.name}`) : [`${folder}/${entry.name}`]))
    .filter((file) => file.endsWith('.test.ts'));
}

/**
 * Whether a file tests a guide or an example. These are correct programs, so any warning from the test or its child
 * processes is a failure.
 */
export function isGuideTest(file: string): boolean {
  return /^test\/e2e\/examples\/|guide|getting-started|tutorial|-recipe|custom-transports\/recipes/.test(file);
}

/** Whether a test file collects the warnings of its process, itself or through a helper in its folder. */
function collectsWarnings(file: URL): boolean {
  const text = readFileSync(file, 'utf8');
  const helpers = Array.from(text.matchAll(/from '(\.\/[\w/-]+\.ts)'/g), ([, name]) => new URL(name!, file))
    .filter((helper) => existsSync(helper))
    .map((helper) => readFileSync(helper, 'utf8'));
  return [text, ...helpers].some((source) => /catchWarnings\(|emitWarning|on(ce)?\('warning'/.test(source));
}

/** The worker group in which each file gets a new process. */
export const ISOLATED_GROUP = ', isolated';

/**
 * The worker group of a test file. Each group has its own processes, isolated from what other files leave running.
 */
export function groupOf(file: string): string {
  // A connection to a server that an earlier file left open can warn at any time, and these tests would count that.
  if (suiteOfFile(file) !== 'quick' && collectsWarnings(new URL(file, root))) return ISOLATED_GROUP;
  // These load or fake drivers. Once another SQLite driver is loaded, `sqlite:` URLs no longer open `node:sqlite`.
  if (/\/(sqlite-drivers?|driver-checks|cli\/transaction-commands)\.test/.test(file)) return ISOLATED_GROUP;
  // This counts the signal listeners of its process, which a part that another file left open would share.
  if (file.endsWith('/close-on-signals.test.ts')) return ISOLATED_GROUP;
  // `openTestApp` takes over periodic timers. Leftover timers stop it from skipping idle time, so a one-second test
  // takes a minute.
  if (file.startsWith('test/tools/testing/app/')) return ', test apps';
  // These count or run all fake timers. Another file's leftover loop would set its next timer among them.
  if (/\/(fake-timers|lost-timers|gossip-identity-probes|platform-stream|transport\/silence\.system)\.test/.test(file))
    return `, ${basename(file, '.test.ts')}`;
  // Guide tests fail on any warning, even from another file's client that is still retrying a stopped server.
  if (suiteOfFile(file) !== 'quick') return isGuideTest(file) ? ', guides' : '';
  // A worker slows down as it loads more code, so each large part of the tree gets new ones.
  if (/^test\/(raft|paxos|host|replication)\//.test(file)) return ', replication';
  if (/^test\/(balancer|detector|traffic)\//.test(file)) return ', traffic';
  return file.startsWith('test/services/') ? ', services' : '';
}
