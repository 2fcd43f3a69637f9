import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { loadSecret } from '../../../src/tools/cli/store/connect.ts';
import { readConfig } from '../../../src/tools/cli/supervise/config.ts';
import { Agents } from '../supervisor/agents.ts';
import { parseSecretFile } from '../../../src/tools/cli/store/choice.ts';

const agents = new Agents();

function fileWith(content: string | Buffer): string {
  const path = join(agents.folder(), 'file');
  writeFileSync(path, content);
  return path;
}

const read = (content: string | Buffer) => readConfig(fileWith(content));

describe('the configuration of an agent', () => {
  const text = JSON.stringify({ directory: 'state', programs: { web: { command: ['Café'] } } }, null, 2);

  it.each([
    ['with a byte-order mark', `\ufeff${text}`],
    ['in UTF-16', Buffer.from(`\ufeff${text}`, 'utf16le')],
    ['with comments and CRLF', `// ours\r\n${text}`],
  ])('parses the file %s', async (_, content) => {
    expect(await read(content)).toMatchObject({ options: { programs: { web: { command: ['Café'] } } } });
  });

  it.each([
    ['line 6 of the text is not UTF-8', Buffer.from(text, 'latin1')],
    ['line 3: a comma or } is missing', text.replace(',', '')],
    ['an object that has directory and programs', '[]'],
    ['unless fleet is set', '{ "programs": {}, "fleet": {} }'],
    ['set, unless fleet is set', '{ "directory": "state" }'],
    ['gate is a text;', '{ "programs": {}, "gate": "curl -u me:hunter2" }'],
    ['fleet is a text;', '{ "fleet": "etcd://me:hunter2@store" }'],
    ['fleet.members is a text;', '{ "fleet": { "members": "etcd://me:hunter2@store" } }'],
    ['not set with fleet.store', '{ "fleet": { "store": "etcd://store", "cluster": "shop" } }'],
  ])('rejects an invalid file with "%s"', async (message, content) => {
    await expect(read(content)).rejects.toThrow(message);
  });

  it('refuses `fleet.secret` and suggests `secretFile`', async () => {
    await expect(read('{ "fleet": { "store": "etcd://store", "secret": "x" } }')).rejects.toThrow(
      'fleet.secret (did you mean secretFile?)',
    );
  });

  it('refuses a duplicate key', async () => {
    await expect(read('{ "keepRuns": 1,\n"keepRuns": 2, "programs": {} }')).rejects.toThrow(
      'line 2: a name appears twice',
    );
  });

  it('refuses all unknown keys at once, with the closest name or the right section', async () => {
    await expect(read('{ "gateMS": 1, "owner": 1, "programs": { "a": { "canaryMs": 1 } } }')).rejects.toThrow(
      'gateMS (did you mean gateMs?), owner (remove it), programs.a.canaryMs (it belongs in rollout)',
    );
  });
});

describe('loadSecret', () => {
  it.each(['utf8', 'utf16le'] as const)('decodes a %s file with a byte-order mark', async (encoding) => {
    const secretFile = fileWith(Buffer.from('\ufeffgrößer\r\n', encoding));
    expect(await loadSecret({ secretFile })).toEqual({ secret: 'größer' });
  });

  it('accepts a file of arbitrary bytes', async () => {
    expect(await loadSecret({ secretFile: fileWith(Buffer.from([65, 0, 0xff, 13, 66])) })).toEqual({
      secret: 'A\0\ufffd\rB',
    });
  });
});

it('a repeated `--secret-file` yields all secrets in order', async () => {
  const secretFile = parseSecretFile({ 'secret-file': [fileWith('new\n'), fileWith('old\n')] });
  expect(await loadSecret({ secretFile })).toEqual({ secret: ['new', 'old'] });
});
