import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../e2e/process/free-ports.ts';

it.each([
  ['warns before a growing state exhausts its heap', 'n', /of its heap capacity/],
  ['does not count garbage as used heap', '0', /^it fits/],
])('a member %s', async (_, key, output) => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-heap-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [port] = await freePorts(1);
  const program = `
    import { defineState, map } from './src/entries/state.ts';
    import { openMember } from './src/entries/state/node.ts';
    const state = defineState({ orders: map() }, { put: ({ orders }, id, order) => orders.set(id, order) });
    const end = (text) => (console.log(text), process.exit());
    const log = (level, text) => text.includes('heap') && end(text);
    const members = { a: '127.0.0.1:${port}' };
    const member = await openMember({ id: 'a', members, directory: '${directory}', state, log });
    for (let n = 0; n < 500; n++) await member.state.put(${key}, crypto.randomUUID().repeat(8000));
    end('it fits');`;
  const flags = ['--max-old-space-size=128', '--conditions=quorate-source', '--input-type=module'];
  expect(spawnSync(process.execPath, [...flags, '-e', program], { encoding: 'utf8' }).stdout).toMatch(output);
});
