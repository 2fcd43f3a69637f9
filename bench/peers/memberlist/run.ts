import { execFile } from 'node:child_process';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { LoopbackGroup } from '../../membership/loopback.ts';

const run = promisify(execFile);
const binary = `${fileURLToPath(new URL('.', import.meta.url))}memberlist`;
const debian = 'golang-github-hashicorp-memberlist-dev';

/** The compiled Go program from this folder. */
export interface Memberlist {
  /** `name@version`. */
  readonly name: string;
  readonly measure: (size: number) => Promise<LoopbackGroup>;
}

/** Builds the peer. Warns and returns `null` if Go or memberlist's Debian package is missing. */
export async function memberlist(): Promise<Memberlist | null> {
  try {
    const { stdout: files } = await run('dpkg', ['-L', debian], { maxBuffer: 1 << 26 });
    const sources = files.split('\n').find((line) => line.endsWith('/gocode'));
    if (sources === undefined) throw new Error('its sources were not found');
    const env = { ...process.env, GO111MODULE: 'off', GOPATH: sources };
    await run('go', ['build', '-o', binary, 'main.go'], { cwd: dirname(binary), env });
    const { stdout: version } = await run('dpkg-query', ['-W', '-f', '${Version}', debian]);
    return { name: `memberlist@${version.split(/[+-]/)[0]}`, measure };
  } catch (error) {
    const reason = (error as Error).message.split('\n')[0];
    process.stderr.write(`without memberlist (install golang-go and ${debian} for it): ${reason}\n`);
    return null;
  }
}

async function measure(size: number): Promise<LoopbackGroup> {
  const { stdout } = await run(binary, ['-n', String(size)]);
  return JSON.parse(stdout) as LoopbackGroup;
}
