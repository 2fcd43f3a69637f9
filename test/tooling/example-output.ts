import { expect } from 'vitest';
import { withServers } from './example-servers.js';
import type { UserProject } from './user-project.js';

/** Runs a program of the manual, with free ports and private servers. If it has `=>` comments, they must be its whole output. */
export async function expectOutput(project: UserProject, code: string): Promise<void> {
  const { stdout, stderr } = await withServers(code, (text, env) => project.run(text, env));
  const promised = promisedLines(code);
  if (promised.length > 0)
    expect({ lines: printedLines(stdout, promised), stderr }).toEqual({ lines: promised, stderr: '' });
}

/** The lines that an example says it prints: its comments that begin with `=>`. */
export function promisedLines(code: string): string[] {
  return Array.from(code.matchAll(/\/\/ => (.*)$/gm), ([, line]) => line!);
}

/** The lines of an output. A line that fits its promise, in which `…` stands for any text, becomes that promise. */
export function printedLines(stdout: string, promised: readonly string[]): string[] {
  return stdout
    .trimEnd()
    .split('\n')
    .map((line, at) => (at < promised.length && patternOf(promised[at]!).test(line) ? promised[at]! : line));
}

function patternOf(promise: string): RegExp {
  return new RegExp(`^${promise.replace(/[^\w\s…]/g, '\\$&').replaceAll('…', '.*')}$`);
}
