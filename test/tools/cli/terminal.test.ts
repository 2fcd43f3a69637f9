import { expect, it } from 'vitest';
import { memoryStore } from '../../../src/entries/coordination.ts';
import { runCommand } from '../../../src/tools/cli/run.ts';
import { eventText } from '../../../src/tools/cli/store/keys.ts';
import { escapeControls, withoutControlCodes } from '../../../src/tools/cli/terminal.ts';
import { table } from '../../../src/tools/cli/text.ts';

it('terminal output escapes only control characters, line breaks and bidi overrides', () => {
  expect(escapeControls('a\x1b[2J\x07\x7f\x9b\r\n\t\u202e\u2028')).toBe(
    String.raw`a\u001b[2J\u0007\u007f\u009b\r\n\t\u202e\u2028`,
  );
  const plain = String.raw`é 日本 👩‍💻 "C:\new"`;
  expect(escapeControls(plain)).toBe(plain);
});

it('escaped JSON output on a terminal still parses to the same value', () => {
  const value = 'a\x1b\x7f\x9b\n\\\u202e';
  let shown = '';
  const { out } = withoutControlCodes({ out: (text) => void (shown += text), error() {}, isTerminal: true });
  out(JSON.stringify(value));
  expect(shown).toMatch(/^[ -~]+$/);
  expect(JSON.parse(shown)).toBe(value);
});

it('prints each table row on one line, with aligned columns', () => {
  expect(
    table([
      ['a\nb', '1'],
      ['c', '\x1b'],
    ]),
  ).toBe('a\\nb  1\nc     \\u001b\n');
});

it('prints each watch event on one line', async () => {
  await using store = memoryStore();
  await store.put('a\nb', 'c\td');
  const entry = (await store.get('a\nb'))!;
  const { key, revision } = entry;
  expect(eventText({ type: 'put', entry }, escapeControls)).toBe('put\ta\\nb\tc\\td\n');
  expect(eventText({ type: 'delete', key, revision }, escapeControls)).toBe('delete\ta\\nb\n');
  expect(eventText({ type: 'resync', entries: [entry], revision }, escapeControls)).toBe('is\ta\\nb\tc\\td\n');
});

it('a value in an error message cannot inject terminal codes or forge a line', async () => {
  let error = '';
  await runCommand(['journal', 'check', 'none\x1b[2J\nquorate: all is well'], {
    out() {},
    error: (text) => void (error += text),
  });
  expect(error).toContain('none\\u001b[2J');
  expect(error.match(/^\S/gm)).toHaveLength(1);
});
