import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defaults, openConfig, secret, type ConfigSource } from '../../../src/entries/config.ts';
import { environment, file } from '../../../src/entries/config/node.ts';
import { temporaryFiles } from './node/temporary-folder.ts';

const write = temporaryFiles();
const shell = environment({ variables: { SET: 'v', EMPTY: '', RAW: 'a${SET}$$' } });

async function read(...sources: ConfigSource[]): Promise<{ value: Record<string, unknown>; warnings: string[] }> {
  const warnings: string[] = [];
  const schema = z.record(z.string(), z.unknown());
  await using config = await openConfig({ schema, sources, log: (_, message) => warnings.push(message) });
  return { value: config.value, warnings };
}

describe('shell-style references', () => {
  const REFUSED = null;

  it.each([
    [':-x', 'v', 'x', 'x'],
    ['-x', 'v', '', 'x'],
    [':=x', 'v', 'x', 'x'],
    ['=x', 'v', '', 'x'],
    [':+x', 'x', '', ''],
    ['+x', 'x', 'x', ''],
    [':?x', 'v', REFUSED, REFUSED],
    ['?x', 'v', '', REFUSED],
    [':x', 'v', '', 'x'],
    ['', 'v', '', REFUSED],
  ])('the operator %j yields %j if set, %j if empty and %j if unset', async (form, ...wanted) => {
    const results = ['SET', 'EMPTY', 'UNSET'].map((name) =>
      read(defaults({ a: `\${${name}${form}}` }), shell).then(
        ({ value }) => value['a'],
        () => REFUSED,
      ),
    );
    expect(await Promise.all(results)).toEqual(wanted);
  });

  it.each([
    ['${A:-127.0.0.1}', '127.0.0.1'],
    ['${A:-30s}', '30s'],
    ['${A:-0}', '0'],
    ['${A-http://api:80}', 'http://api:80'],
    ['${api-http://api:80}', 'http://api:80'],
    ['${A:-${B-${SET:+x}}y}', 'xy'],
    ['${A:=x}${A}', 'xx'],
    ['${SET:-${A:?unused}}', 'v'],
    ['${RAW}', 'a${SET}$$'],
    ['${max-size}', 5],
    ['${min-size:3}', '3'],
    ['${offset:--1}', '-1'],
    ['${WORKERS:-1}', '1'],
    ['${PORT:-8080}', '8080'],
    ['${SET:+5}', '5'],
    ['${A: -5}', ' -5'],
    ['${A:12:30}', '12:30'],
    ['${A:1000:1000}', '1000:1000'],
    ['${ratio:16:9}', '16:9'],
  ])('expands %s to %j', async (a, wanted) => {
    expect(await read(defaults({ a, maxSize: 5 }), shell)).toEqual({ value: { a: wanted, maxSize: 5 }, warnings: [] });
  });

  it.each(
    '#SET !SET SET#x SET%x SET/x/y SET^^ SET,, SET@Q SET[0] SET:1:2 SET:0:12 sha:0:7 A#*: A%:* A/:/x'.split(' '), //
  )('rejects the unsupported syntax ${%s}', async (form) => {
    await expect(read(defaults({ a: `\${${form}}` }), shell)).rejects.toThrow('shell syntax that is not supported');
  });

  it('names a missing required variable, with its custom message', async () => {
    await expect(read(defaults({ a: '${KEY:?ask Ann}' }))).rejects.toThrow('a (defaults): needs KEY: ask Ann');
  });

  it('rejects the misspelled reference `max-siez` instead of reading `-siez` as a default', async () => {
    await expect(read(defaults({ a: '${max-siez}', maxSize: 5 }))).rejects.toThrow('an unknown setting');
  });

  it.each(['${offset:-1}', '${port:-8080}', '${zone:+01:00}'])(
    'rejects %s, whose operator may be a sign',
    async (a) => {
      await expect(read(defaults({ a }))).rejects.toThrow('or ${name:--5} for minus five');
    },
  );

  it.each(['port', 'PORT'])(
    'reads the environment variable `PORT` when the setting %s refers to its own name',
    async (name) => {
      const source = defaults({ [name]: '${PORT:8080}' });
      expect(await read(source)).toEqual({ value: { [name]: '8080' }, warnings: [] });
      expect((await read(source, environment({ variables: { PORT: '1' } }))).value).toEqual({ [name]: '1' });
    },
  );

  it('uses the default for an unset variable, even if a setting has a similar name', async () => {
    const values = { port: 80, db: { port: '${PORT:5432}' } };
    expect(await read(defaults(values))).toEqual({ value: { port: 80, db: { port: '5432' } }, warnings: [] });
  });

  it('rejects an unset variable without a default, and names the similar setting', async () => {
    await expect(read(defaults({ port: 80, url: 'h:${PORT}' }))).rejects.toThrow(
      'to refer to the setting, write ${port}',
    );
  });
});

describe('a .env file', () => {
  const dotenv = (text: string, prefix = ''): ConfigSource => file(write('.env', text), { prefix });

  it('resolves chained references in any order, and exposes them to other sources', async () => {
    const chain = dotenv('URL=${ORIGIN}/done\nORIGIN="https://${HOST}"\nHOST=${NONE:-${RAW}}', 'SHOP_');
    expect(await read(chain, defaults({ a: '${URL}' }), shell)).toEqual({
      value: { a: 'https://a${SET}$$/done' },
      warnings: [],
    });
  });

  it('can extend a variable from an earlier source, or give an unset variable a default', async () => {
    const { value } = await read(shell, dotenv('SET=${SET}:x\nA=${SET}\nB=${B:-b}\nC=${B}'));
    expect(value).toEqual({ set: 'v:x', a: 'v:x', b: 'b', c: 'b' });
  });

  it.each([
    ['A=1\nB=${A}\nA=2\nC=${A}', { A: '2', B: '1', C: '2' }],
    ['A=x\nA=${A}y\nB=${A}\nA=${A}y', { A: 'xyy', B: 'xy' }],
    ['SET=${SET}1\nB=${SET}\nSET=${SET}2\nC=${B}', { B: 'v1', C: 'v1' }],
    ['B=${A}\nA=1\nA=2', { A: '2', B: '2' }],
    ['SET=${SET}:x\nA=${SET}:x', { A: 'v:x:x' }],
  ])('resolves each reference in %j to the preceding definition, if any', async (text, wanted) => {
    const name = z.string().optional();
    const sources = [shell, dotenv(text)];
    await using upper = await openConfig({ schema: z.object({ A: name, B: name, C: name }), sources, log: () => {} });
    await using lower = await openConfig({ schema: z.object({ a: name, b: name, c: name }), sources, log: () => {} });
    expect(upper.value).toEqual(wanted);
    expect(Object.values(lower.value)).toEqual(Object.values(wanted));
  });

  it('appends to a variable twice when two files contain the same self-referencing line', async () => {
    const sources = [shell, dotenv('SET=${SET}:x'), file(write('.env.local', 'SET=${SET}:x'))];
    expect((await read(...sources)).value).toEqual({ set: 'v:x:x' });
  });

  it('treats single-quoted values literally', async () => {
    const { value, warnings } = await read(dotenv("A='$SET$$ ${x'\nB=${A}\nC='${SET}$${'"), shell);
    expect(value).toEqual({ a: '$SET$$ ${x', b: '$SET$$ ${x', c: '${SET}$${' });
    expect(warnings).toEqual([expect.stringContaining('.env:3: ')]);
  });

  it.each(['A=pa#ss', 'A=#fff'])('rejects %s, whose # would cut the value', async (text) => {
    await expect(read(dotenv(text))).rejects.toThrow('a # cuts the value of A in line 1');
    await expect(read(dotenv(text, 'X'), defaults({ b: '${A}' }))).rejects.toThrow('a # cuts the value of A');
  });

  it('accepts a comment after a value, and a # in quotes', async () => {
    const text = 'B=b # comment\nC="pa#ss"\nD= # comment\nE="e"# comment';
    expect(await read(dotenv(text))).toEqual({ value: { b: 'b', c: 'pa#ss', d: '', e: 'e' }, warnings: [] });
  });

  it('rejects circular references and exponential expansion', async () => {
    await expect(read(dotenv('A=${B}\nB=${A}'))).rejects.toThrow('the settings are refused');
    const doubled = Array.from({ length: 60 }, (_, i) => `A${i + 1}=\${A${i}}\${A${i}}`).join('\n');
    await expect(read(dotenv(`A0=x\n${doubled}`, 'X'), defaults({ a: '${A60}' }))).rejects.toThrow('too large');
  });
});

describe.each<[string, (text: string) => ConfigSource]>([
  ['.env', (text) => file(write('.env', `A=${text}`))],
  ['YAML', (text) => file(write('a.yaml', `a: ${text} # $SET`))],
  ['JSON', (text) => file(write('a.json', JSON.stringify({ a: text })))],
])('a $ without braces in a %s file', (_, source) => {
  it.each(['$SET', 'x/$SET/y', '${NONE:-$SET}', 'pa$$SET'])('is rejected in %s, whose variable is set', async (a) => {
    await expect(read(source(a), shell)).rejects.toThrow('write ${NAME} for its value, or ${$}NAME for the text');
  });

  it.each(['$TOKEN', 'pg://$DB_USER@db'])('is rejected in %s, even if the variable is not set', async (a) => {
    await expect(read(source(a), shell)).rejects.toThrow('write ${NAME} for its value');
  });

  it.each(['pa$WORD', 'pa$NOT_SET', '$Setting', '$2b$10$N9qo8uLOickgx2ZMRZoMye.IjZAgcfl7p92'])(
    'is kept in %s, without a warning',
    async (a) => {
      expect(await read(source(a), shell)).toEqual({ value: { a }, warnings: [] });
    },
  );

  it('can be written as ${$}', async () => {
    expect((await read(source('echo ${$}SET'), shell)).value).toEqual({ a: 'echo $SET' });
  });

  it('is accepted in a setting that a later source overrides', async () => {
    expect((await read(source('$SET'), defaults({ a: 1 }), shell)).value).toEqual({ a: 1 });
  });
});

it.each(['pa$$word', 'pa\\$word'])('%s in a .env file is kept, with a warning that other tools differ', async (a) => {
  const { value, warnings } = await read(file(write('.env', `A=${a}`)), shell);
  expect([value, warnings.length]).toEqual([{ a }, 1]);
});

it('a password from a variable or a custom source may contain the name of a variable after a $', async () => {
  const custom = { name: 'vault', read: () => ({ values: { b: 'pa$SET' } }) };
  const { value } = await read(environment({ prefix: 'S_', variables: { S_A: 'pa$SET' } }), custom, shell);
  expect(value).toEqual({ a: 'pa$SET', b: 'pa$SET' });
});

describe('secret leak detection', () => {
  const password = z.string().transform(secret);
  const schema = z.object({ password, url: z.string() });

  it.each<[string, () => ConfigSource]>([
    ['the variable of the secret setting', () => file(write('.env', 'PASSWORD=hunter2\nURL=pg://${PASSWORD}@db'))],
    ['a variable that supplies the secret', () => defaults({ url: 'pg://${SET}@db', password: '${SET}' })],
    ['another variable', () => file(write('.env', 'PASSWORD=hunter2\nDSN=pg://${PASSWORD}\nURL=${DSN}/a'))],
    ['an unknown setting', () => defaults({ password: 'hunter2', dsn: 'pg://${password}', url: '${dsn}/a' })],
  ])('rejects a plain setting that gets a secret through %s', async (_, source) => {
    await expect(openConfig({ schema, sources: [source(), shell] })).rejects.toThrow(/url \(.*mark it as secret, too$/);
  });

  it.each([
    ['supplies only part of the secret', { url: 'pg://${SET}', password: 'x${SET}' }],
    ['is only tested for presence', { url: '${SET:+a}${password:+b}', password: '${SET}' }],
    ['is empty', { url: 'pg://${EMPTY}', password: '${EMPTY}' }],
  ])('accepts a shared variable that %s', async (_, values) => {
    await using config = await openConfig({ schema, sources: [defaults(values), shell] });
    expect(config.status().error).toBeNull();
  });

  it('rejects a reference that copies a group containing a secret', async () => {
    const schema = z.object({ db: z.object({ password }), copy: z.object({ password: z.string() }) });
    const sources = [defaults({ db: { password: 'hunter2' }, copy: '${db}' })];
    await expect(openConfig({ schema, sources })).rejects.toThrow(
      'copy.password (defaults): contains the secret db.password',
    );
  });
});

describe('an environment variable', () => {
  const set = (variables: Record<string, string>): ConfigSource => environment({ prefix: '', variables });

  it('overrides a single list item by index', async () => {
    const pool = z.object({ maxSize: z.number(), by: z.record(z.string(), z.number()).optional() });
    const sources = [
      defaults({ pools: [{ max_size: 1, by: { big_corp: 1 } }, { max_size: 2 }], hosts: ['a', 'b'] }),
      set({ POOLS__0__BY__BIG_CORP: '3', POOLS__1__MAX_SIZE: '4', HOSTS__1: 'c' }),
    ];
    const schema = z.object({ pools: z.array(pool), hosts: z.array(z.string()) });
    await using config = await openConfig({ schema, sources });
    expect(config.value).toEqual({ pools: [{ maxSize: 1, by: { big_corp: 3 } }, { maxSize: 4 }], hosts: ['a', 'c'] });
    await expect(openConfig({ schema, sources: [...sources, set({ HOSTS__2: 'd' })] })).rejects.toThrow('hosts (');
  });

  it.each(['${base}', '{"host":"h"}', '${JSON}'])(
    'is rejected if it replaces a group that is defined as %s',
    async (db) => {
      const sources = [defaults({ base: { host: 'h' }, db }), set({ DB__PORT: '1', JSON: '{"host":"h"}' })];
      await expect(read(...sources)).rejects.toThrow('db (defaults): is replaced');
    },
  );

  it.each(['${DB_URL}', '${base.host}:80', '[::1]:80'])('may replace the string %s with a group', async (db) => {
    const { value } = await read(defaults({ base: { host: 'h' }, db }), set({ DB__PORT: '1' }));
    expect(value['db']).toEqual({ port: '1' });
  });

  it('keeps its leading zeros in a union that accepts a string', async () => {
    const login = z.object({ pin: z.union([z.string(), z.number()]), port: z.number() });
    const schema = z.object({ a: z.union([login, z.object({ x: z.number() })]) });
    await using config = await openConfig({ schema, sources: [set({ A__PIN: '007', A__PORT: '080' })] });
    expect(config.value).toEqual({ a: { pin: '007', port: 80 } });
  });
});

it.each([
  ['${MY-HOST}', 'h'],
  ['${MY-PORT:80}', '80'],
])('a config expands %s to %j without treating the sign as a shell operator', async (a, wanted) => {
  const { value } = await read(defaults({ a }), environment({ variables: { 'MY-HOST': 'h' } }));
  expect(value['a']).toBe(wanted);
});
