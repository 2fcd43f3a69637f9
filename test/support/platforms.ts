/** The quick and system tests that need a certain operating system. `setup.ts` skips them elsewhere, with the reason. */

/** A pattern is matched against the test's file and full title, as in `test/a.test.ts > suite > title`. */
type Requirement = readonly [system: 'Linux' | 'POSIX', reason: string, pattern: RegExp];

const REQUIREMENTS: readonly Requirement[] = [
  ['Linux', 'the supervisor reads /proc', /^test\/tools\/(supervisor\/|cli\/(supervise-|deploy\.))/],
  ['Linux', 'the supervisor reads /proc', /^test\/conventions\/.*\b(openAgent|AgentClient)\b/],
  ['Linux', 'it mounts or limits a disk', /\/file-journal-(disk|full)\.system\./],
  ['Linux', 'the gate runs on Debian', /^test\/tooling\/gate\./],
  ['POSIX', 'it sends signals', /^test\/e2e\/process\/|\/app\/hosted\.system\./],
  [
    'POSIX',
    'it runs a shell',
    /\/(lock-commands|disasters|build-when-needed)\.system\.|\/store-commands\..*which process holds/,
  ],
  ['POSIX', 'it uses lock sockets', /\/storage\/lock\.test|\/file-journal-open\..*(socket|claim file|another user)/],
  ['POSIX', 'it expects no lock file after a close', /\/file-journal-open\..*keeps unrelated files/],
  ['POSIX', 'it uses file modes', /\/private-files\.|\/file-journal-open\..*permission error/],
  ['POSIX', 'it expects POSIX errors for paths', /\/file-journal-open\..*(no working directory|cannot be used)/],
  [
    'POSIX',
    'its simulated disk has no drive letters',
    /\/file-journal-(crash|damage|formats|length|limits|reclaim|steps|zeros)\./,
  ],
  [
    'POSIX',
    'its simulated disk has no drive letters',
    /\/(storage\/(backup\.system|group-replay|journal-arguments)|conformance\/journal)\./,
  ],
  ['POSIX', 'it uses symbolic links', /\/(file-watch|file-journal-open)\..*symlink/],
  ['POSIX', 'a watched folder may keep its name when deleted', /\/file-watch\..*immediately recreated/],
  ['POSIX', 'it uses /dev/null or deleted files', /\/node-file-layer\..*(OpenFile\.sync|isLinked)/],
];

/** Why a test cannot run on a platform; `undefined` if it can. */
export function skipReasonOf(test: string, platform = process.platform): string | undefined {
  const isMet = { Linux: platform === 'linux', POSIX: platform !== 'win32' };
  const unmet = REQUIREMENTS.find(([system, , pattern]) => !isMet[system] && pattern.test(test));
  return unmet && `needs ${unmet[0]}: ${unmet[1]}`;
}

/** Makes `process.platform` report another system until the result is disposed of. */
export function pretendPlatform(value: NodeJS.Platform): Disposable {
  const { platform } = process;
  Object.defineProperty(process, 'platform', { value });
  return { [Symbol.dispose]: () => void Object.defineProperty(process, 'platform', { value: platform }) };
}
