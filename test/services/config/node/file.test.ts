import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { openConfig, type ConfigSource } from '../../../../src/entries/config.ts';
import { file, type FileOptions } from '../../../../src/entries/config/node.ts';
import { temporaryFiles } from './temporary-folder.ts';

const write = temporaryFiles();

const schema = z.object({
  port: z.number(),
  debug: z.boolean(),
  name: z.string(),
  hosts: z.array(z.string()),
  database: z.object({ maxSize: z.number() }),
});
const SHOP = { port: 8080, debug: true, name: 'größer 日本', hosts: ['a', 'b'], database: { maxSize: 5 } };

const FILES = {
  'shop.json': `{
  "port": 8080,
  "debug": true,
  "name": "größer 日本",
  "hosts": ["a", "b"],
  "database": {
    "maxSize": 5
  }
}
`,
  'shop.yaml': `port: 8080
debug: true
name: größer 日本
hosts:
  - a
  - b
database:
  maxSize: 5
`,
  'shop.toml': `port = 8080
debug = true
name = "größer 日本"
hosts = [
  "a", "b"]
[database]
maxSize = 5
`,
  '.env': `PORT=8080
DEBUG=true
NAME=größer 日本
HOSTS=a,b
DATABASE__MAX_SIZE=5
`,
};
const names = Object.keys(FILES) as (keyof typeof FILES)[];

async function read(source: ConfigSource): Promise<unknown> {
  const config = await openConfig({ schema, sources: [source] });
  await config.close();
  return config.value;
}

/** Returns the message with which a file is rejected, with the file's path shortened to its base name. */
async function rejectionMessage(name: string, content: string | Uint8Array, options?: FileOptions): Promise<string> {
  const path = write(name, content);
  const reason: unknown = await read(file(path, options)).catch((error: unknown) => error);
  return reason instanceof Error ? reason.message.replaceAll(path, basename(path)) : 'it was not refused';
}

describe.each(names)('%s', (name) => {
  const text = FILES[name];
  const utf16 = Buffer.from(`\uFEFF${text}`, 'utf16le');

  it.each<[string, string | Uint8Array]>([
    ['unmodified', text],
    ['with a byte-order mark', `\uFEFF${text}`],
    ['in UTF-16', utf16],
    ['in UTF-16, big-endian', Buffer.from(utf16).swap16()],
    ['with CRLF line endings', text.replaceAll('\n', '\r\n')],
    ['without a trailing newline', text.trimEnd()],
    ['with blank lines', `\n  \n${text}\n \n`],
    ['with comments', name.endsWith('json') ? `// a\n/* b\n */${text}// c` : `# a\n${text}# c`],
    [
      'with names in a different case',
      text.replace('maxSize', 'MaxSize').replace('port', 'Port').replace('MAX', 'max'),
    ],
    ['with a number in quotes', text.replace('8080', '"8080"')],
    ['with tabs', text.replace(/([:=,]) /g, '$1\t').replace('PORT=', 'PORT=\t')],
  ])('reads the file %s', async (_, content) => {
    expect(await read(file(write(name, content)))).toEqual(SHOP);
  });

  it('reports the file, line and field of a value that fails validation', async () => {
    expect(await rejectionMessage(name, text.replace('8080', '"many"'))).toMatch(
      new RegExp(`port \\(${name}:${name.endsWith('json') ? 2 : 1}\\): .*expected number`),
    );
    const line = text.split('\n').findIndex((each) => /max_?size/i.test(each)) + 1;
    expect(await rejectionMessage(name, text.replace(/5\n/, '"many"\n'))).toContain(
      `database.maxSize (${name}:${line}): `,
    );
  });

  it('reports the line of an invalid UTF-8 byte', async () => {
    const bytes = Buffer.from(text);
    bytes[bytes.indexOf('ö')] = 0xff;
    const line = text.split('\n').findIndex((each) => each.includes('ö')) + 1;
    expect(await rejectionMessage(name, bytes)).toContain(`${name}: line ${line} of the text is not UTF-8`);
  });
});

describe('syntax errors', () => {
  it.each([
    ['a.json', '{\n "a": "hunter2\n}', 'a.json:2: a string lacks its closing "'],
    ['a.json', '{\n "a": hunter2\n}', 'a.json:2: a value is missing, or a string lacks its double quotes'],
    ['a.json', '{\n "a": 1\n "b": 2}', 'a.json:3: a comma or } is missing'],
    ['a.json', '{ "a": 1,\n "a": 2}', 'a.json:2: a name appears twice'],
    ['a.json', '{ "a": 12345678901234567890 }', 'a.json:1: a number has too many digits to be exact'],
    ['a.json', '{ "a": "C:\\dir" }', 'a.json:1: a string has an invalid escape: write \\\\'],
    ['a.json', '{ a: 1 }', 'a.json:1: a name must be in double quotes'],
    ['a.json', '{ "a" 1 }', 'a.json:1: a colon is missing after a name'],
    ['a.json', '{}\n\n}', 'a.json:3: unexpected text after the end'],
    ['a.json', '{', 'a.json:1: a name must be in double quotes'],
    ['a.json', '// only this', 'a.json:1: the file ends too early'],
    ['a.yaml', ' \n', 'a.yaml: the file is empty; if that is intended, add a comment to it'],
    ['a.json', '['.repeat(100_000), 'a.json:1: values are nested more than 100 levels deep'],
    ['a.json', '[1]', 'a.json:1: must be an object of settings'],
    ['a.yaml', 'a: 1\na: 2', 'a.yaml:2: a name appears twice'],
    ['a.yaml', 'a:\n\tb: hunter2', 'a.yaml:2: a line is indented with a tab: use spaces'],
    ['a.yaml', 'a: 1\nb: !hunter2', 'a.yaml:2: a value begins with a special character of YAML'],
    ['a.yaml', 'a: 1\nb: *hunter2', 'a.yaml:2: a value begins with a special character of YAML'],
    ['a.yaml', 'a: 1\nb: @hunter2', 'a.yaml:2: a value begins with a special character of YAML'],
    ['a.yaml', 'a: "hunter2', 'a.yaml:1: a quote, a bracket, a comma or a colon is missing'],
    ['a.yaml', 'a: 1\n---\na: 2', 'a.yaml:2: there is more than one document'],
    ['a.yaml', 'a: 0644', 'a.yaml:1: a number begins with 0: put it in quotes, or remove the 0'],
    ['a.yaml', 'a: 12345678901234567890', 'a.yaml:1: a number has too many digits to be exact'],
    ['a.yaml', 'port:\u00a08080', 'a.yaml:1: a line has a no-break space'],
    ['a.yaml', 'port:8080', 'a.yaml:1: a line is not a setting such as port: 80; there must be a space after'],
    [
      'a.yaml',
      'a: [\nb: hunter2',
      'a.yaml:2: a line is indented differently from its neighbours, or an earlier bracket',
    ],
    ['a.yaml', 'a: 1\nb:\u00a0hunter2\nc: 1', 'a.yaml:2: a line has a no-break space'],
    ['a.yaml', 'a:\n\u00a0\u00a0b: hunter2', 'a.yaml:2: a line has a no-break space'],
    ['a.toml', 'a = 1\nb\u00a0= 2', 'a.toml:2: a line has a no-break space'],
    ...['a.json', 'a.yaml', 'a.toml', '.env'].map((name) => [
      name,
      '```\n{}\n```',
      `${name}:1: a line is a Markdown code fence`,
    ]),
    ['a.toml', 'a = 1\nb = hunter2', 'a.toml:2: invalid value'],
    ['a.toml', 'a = 1\na = 2', 'a.toml:2: trying to redefine'],
    ['a.toml', 'a = 12345678901234567890', 'a.toml:1: integer value cannot be represented losslessly'],
    ['.env', 'A=1\nhunter2', '.env:2: a line is not of the form NAME=value'],
  ])('rejects %s containing %j, naming the line without quoting it', async (name, content, message) => {
    const reason = await rejectionMessage(name, content);
    expect(reason).toContain(`the settings are refused: ${message}`);
    expect(reason).not.toContain('hunter2');
  });
});

describe('the file source', () => {
  it('rejects a missing file unless it is optional', async () => {
    const path = join(write('shop.json', FILES['shop.json']), '../none.yaml');
    await expect(read(file(path))).rejects.toThrow(
      'none.yaml: the file does not exist; create it, or pass optional: true',
    );
    const config = await openConfig({ schema: z.object({}), sources: [file(path, { optional: true })] });
    expect(config.value).toEqual({});
    await config.close();
  });

  it('accepts a file URL and an explicit format', async () => {
    const path = write('settings', FILES['shop.yaml']);
    expect(await read(file(pathToFileURL(path), { format: 'yaml' }))).toEqual(SHOP);
    expect(() => file(path)).toThrow('it must be a file that ends in .json,');
  });

  it('rejects a file larger than 1 MiB', async () => {
    const large = `{"port": 1}${' '.repeat(1_048_566)}`;
    expect(await rejectionMessage('large.json', large)).toContain('large.json: the file has more than 1048576 bytes');
    expect(await rejectionMessage('large.json', large.slice(0, -1))).toContain('debug');
  });

  it('supports empty YAML sections and merge keys, and keeps `no` as a string', async () => {
    const path = write('a.yaml', 'base: &base { a: 1, b: 2 }\nx:\n  <<: *base\n  b: no\n  # c: 3\ny:\n  # z: 1\n');
    const free = z.record(z.string(), z.unknown());
    const config = await openConfig({
      schema: free,
      sources: [{ name: 'low', read: () => ({ values: { y: { z: 2 } } }) }, file(path)],
    });
    expect(config.value).toMatchObject({ x: { a: 1, b: 'no' }, y: { z: 2 } });
    await config.close();
  });

  it('accepts a YAML alias of an empty value', async () => {
    const sources = [file(write('a.yaml', 'a: &none\nb: *none\n'))];
    await using config = await openConfig({ schema: z.record(z.string(), z.null()), sources });
    expect(config.value).toEqual({ a: null, b: null });
  });

  it('rejects YAML aliases that expand exponentially', async () => {
    const levels = Array.from({ length: 30 }, (_, i) => `a${i + 1}: &a${i + 1} [*a${i}, *a${i}]`);
    expect(await rejectionMessage('a.yaml', ['a0: &a0 [x, x]', ...levels].join('\n'))).toContain(
      'aliases (*) expand to too much data',
    );
  });

  it('reports line numbers in inline, array and nested TOML tables', async () => {
    const text = 'a = { x = 1, y = "b" }\n[[s]]\np = 1\n[[s]]\np = """\n[[s]]\n"""\n[s.t]\nu = "b"\n[d.e]\nf.g = "b"\n';
    const path = write('a.toml', text);
    const number = z.number();
    const tables = z.object({
      a: z.object({ y: number }),
      s: z.array(z.object({ p: number, t: z.object({ u: number }).optional() })),
      d: z.object({ e: z.object({ f: z.object({ g: number }) }) }),
    });
    const refused = await openConfig({ schema: tables, sources: [file(path)] }).catch((error: unknown) => error);
    const problems = (refused as { readonly problems: readonly { setting: string; place: string }[] }).problems;
    expect(problems.map(({ setting, place }) => `${setting} ${place.replace(path, '')}`)).toEqual([
      'a.y :1',
      's.1.p :5',
      's.1.t.u :9',
      'd.e.f.g :11',
    ]);
  });
});

it.each([
  ['# nothing yet', {}],
  ['a: null\nb: ~\nc:\nd: &unused\n? e', { a: null, b: null }],
  ['a: 0.25\nb: 1e30', { a: 0.25, b: 1e30 }],
])('parses the YAML %j as %o', async (text, settings) => {
  await using config = await openConfig({ schema: z.unknown(), sources: [file(write('a.yaml', text))] });
  expect(config.value).toEqual(settings);
});

const anyRecord = z.record(z.string(), z.unknown());

it('an optional file that exists but is malformed is rejected', async () => {
  // This test file is not valid JSON.
  const sources = [file(new URL(import.meta.url), { optional: true, format: 'json' })];
  await expect(openConfig({ schema: anyRecord, sources })).rejects.toMatchObject({ code: 'invalid-config' });
});
