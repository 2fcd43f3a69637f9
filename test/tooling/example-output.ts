import { expect } from 'vitest';
import { withServers } from './example-servers.ts';
import type { UserProject } from './user-project.ts';

/**
 * Runs a program from the docs, with free ports and private servers. If it has `=>` comments, they must match its
 * entire output.
 */
export async function expectOutput(project: UserProject, code: string): Promise<void> {
  const { stdout, stderr } = await withServers(code, (text, env) => project.run(text, env));
  const expected = expectedLines(code);
  if (expected.length > 0)
    expect({ lines: printedLines(stdout, expected), stderr }).toEqual({ lines: expected, stderr: '' });
}

/** Returns an example's expected output: the text of its `// =>` comments. */
export function expectedLines(code: string): string[] {
  return Array.from(code.matchAll(/\/\/ => (.*)$/gm), ([, line]) => line!);
}

/**
 * Splits the output into lines. A line that matches its expected line (where `…` is a wildcard) is replaced by that
 * expected line, so that they compare equal.
 */
export function printedLines(stdout: string, expected: readonly string[]): string[] {
  return stdout
    .trimEnd()
    .split('\n')
    .map((line, at) => (at < expected.length && patternOf(expected[at]!).test(line) ? expected[at]! : line));
}

function patternOf(line: string): RegExp {
  return new RegExp(`^${line.replace(/[^\w\s…]/g, '\\$&').replaceAll('…', '.*')}$`);
}
