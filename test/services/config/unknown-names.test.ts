import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defaults, openConfig, type ConfigSource } from '../../../src/entries/config.ts';
import { environment, file, flags } from '../../../src/entries/config/node.ts';
import { temporaryFiles } from './node/temporary-folder.ts';

const write = temporaryFiles();
const dotenv = (text: string): ConfigSource => file(write('.env', text));
const schema = z.object({
  port: z.number().optional(),
  timeoutMs: z.number().default(5),
  hosts: z.array(z.string()).optional(),
  database: z.object({ url: z.string().optional() }).optional(),
});

async function read(...sources: ConfigSource[]): Promise<{ value: z.infer<typeof schema>; warnings: string[] }> {
  const warnings: string[] = [];
  await using config = await openConfig({ schema, sources, log: (_, message) => warnings.push(message) });
  return { value: config.value, warnings };
}

async function valueOf(schema: z.ZodType, ...sources: ConfigSource[]): Promise<unknown> {
  await using config = await openConfig({ schema, sources });
  return config.value;
}

describe('a name that the schema does not know', () => {
  it.each<[string, () => ConfigSource]>([
    ['references in a .env file', () => dotenv('PORT=80\nIMAGE=shop:${SHA}\nPS1=${PWD##*/}')],
    ['a # or $ in a .env file', () => dotenv('PORT=80\nCOLOR=#fff\nKEY=pa$word')],
    ['two spellings in a .env file', () => dotenv('PORT=80\nno_proxy=a\nNO_PROXY=a')],
    ['a prefixed variable', () => environment({ prefix: 'S_', variables: { S_PORT: '80', S_IMAGE: '${SHA}' } })],
    ['a nested setting', () => defaults({ port: 80, database: { template: '${row}' } })],
  ])('causes no error or warning: %s', async (_, source) => {
    expect(await read(source())).toMatchObject({ value: { port: 80 }, warnings: [] });
  });

  it('assigns no variable', async () => {
    expect((await read(defaults({ other: '${A:=1}', port: '${A:-2}' }))).value.port).toBe(2);
  });
});

describe('a schema that passes unknown names on', () => {
  const loose = z.looseObject({ port: z.number().default(80) });

  it('gets the variables of a .env file expanded, or unchanged if that fails', async () => {
    await using config = await openConfig({ schema: loose, sources: [dotenv('PORT=1\nURL=h:${PORT}\nIMAGE=${SHA}')] });
    expect(config.value).toEqual({ port: 1, url: 'h:1', image: '${SHA}' });
  });

  it('keeps a name that resembles a setting', async () => {
    const sources = [defaults({ sort: 'asc' })];
    expect(await valueOf(loose, ...sources)).toEqual({ port: 80, sort: 'asc' });
    expect(
      await valueOf(
        loose.transform(({ port }) => port),
        ...sources,
      ),
    ).toBe(80);
  });

  it('is named as the remedy for a real name that is rejected', async () => {
    await expect(read(defaults({ sort: 'asc' }))).rejects.toThrow('z.looseObject');
  });
});

describe('a real name beside a similar setting', () => {
  it.each([
    ['minConnections', 'maxConnections'],
    ['enableIpv6', 'enableIpv4'],
    ['address2', 'address'],
    ['retentionBytes', 'retentionMs'],
    ['$schema', 'schema'],
    ['x-logging', 'logging'],
    ['_host', 'host'],
    ['#host', 'host'],
  ])('%s is ignored beside %s', async (name, setting) => {
    const schema = z.object({ [setting]: z.number().default(1) });
    expect(await valueOf(schema, defaults({ [name]: 2 }))).toEqual({ [setting]: 1 });
  });

  it('is ignored if it adds a unit to a setting that is no number', async () => {
    const schema = z.object({ cache: z.boolean().default(true) });
    expect(await valueOf(schema, defaults({ cacheSeconds: 3 }))).toEqual({ cache: true });
  });

  it('is ignored if it names a property of a setting that is no group', async () => {
    const schema = z.object({ password: z.string().min(8).optional(), ids: z.set(z.string()).min(1).optional() });
    expect(await valueOf(schema, defaults({ passwordLength: 8, idsSize: 1 }))).toEqual({});
  });

  it('is ignored if only the output of the schema has a similar name', async () => {
    const schema = z.object({ port: z.number() }).transform(({ port }) => ({ db: { url: `h:${port}` } }));
    expect(await valueOf(schema, dotenv('PORT=1\nDB_URL=u'))).toEqual({ db: { url: 'h:1' } });
  });

  const branches = [
    z.object({ type: z.literal('fs'), ports: z.number().optional() }),
    z.object({ type: z.literal('s3'), port: z.number().optional() }),
  ] as const;

  it.each([z.union(branches), z.discriminatedUnion('type', branches)])(
    'is ignored if it belongs to another branch of a union (%#)',
    async (store) => {
      const source = defaults({ store: { type: 'fs', port: 1 } });
      expect(await valueOf(z.object({ store }), source)).toEqual({ store: { type: 'fs' } });
    },
  );
});

describe('a name in a .env file that differs from a setting only in its separators', () => {
  const db = z.object({ host: z.string().default('localhost'), pool: z.object({ size: z.number() }).optional() });

  it.each<[string, string, z.ZodType]>([
    ['DB_HOST', 'db.host', z.object({ db: db.prefault({}) })],
    ['DB_HOST', 'db.host', z.object({ db: db.optional() })],
    ['db.host', 'db.host', z.object({ db: db.optional() })],
    ['DB_POOL_SIZE', 'db.pool.size', z.object({ db: db.optional() })],
    ['DB__HOST', 'dbHost', z.object({ dbHost: z.string().optional() })],
  ])('is rejected as %s for %s (%#)', async (name, setting, schema) => {
    await expect(valueOf(schema, dotenv(`${name}=1`))).rejects.toThrow(`did you mean ${setting}?`);
  });

  it('is rejected even if the environment has it too', async () => {
    const shell = environment({ prefix: '', variables: { DATABASE_URL: 'u' } });
    await expect(read(dotenv('DATABASE_URL=u'), shell)).rejects.toThrow('did you mean database.url?');
  });

  it('is accepted if a reference uses it', async () => {
    const sources = [defaults({ database: { url: '${DATABASE_URL}' } }), dotenv('DATABASE_URL=u')];
    expect(await read(...sources)).toMatchObject({ value: { database: { url: 'u' } }, warnings: [] });
  });
});

describe('a name that resembles a setting', () => {
  it.each<[string, () => ConfigSource[]]>([
    ['port', () => [file(write('a.json', '{ "prot": 1 }'))]],
    ['port', () => [defaults({ port: 1 }), flags(['--prot', '2'])]],
    ['timeoutMs', () => [defaults({ timeout: 1 })]],
    ['timeoutMs', () => [defaults({ timeout_seconds: 1 })]],
    ['database.url', () => [environment({ prefix: 'S_', variables: { S_DATABASE_URL: 'u' } })]],
  ])('is rejected if it would have changed %s (%#)', async (setting, sources) => {
    await expect(read(...sources())).rejects.toThrow(`is not a setting; did you mean ${setting}?`);
  });

  it.each<[string, () => ConfigSource[]]>([
    ['its own source has the setting too', () => [defaults({ host: 'a', hosts: ['b'] })]],
    ['a later source has the setting', () => [defaults({ prot: 1 }), defaults({ port: 2 })]],
    ['a reference uses it', () => [defaults({ host: 'a', database: { url: 'pg://${host}' } })]],
    ['a reference uses its variable', () => [dotenv('HOST=a\nDATABASE__URL=pg://${HOST}')]],
  ])('is accepted if %s', async (_, sources) => {
    expect((await read(...sources())).warnings).toEqual([]);
  });

  it('causes a warning in variables without a prefix, which other programs share', async () => {
    expect((await read(dotenv('HOST=a'))).warnings).toEqual([expect.stringContaining('did you mean hosts?')]);
  });
});

it('a config logs a warning again only if the warning clears and then recurs', async () => {
  const variables: Record<string, string | undefined> = { PROT: '1' };
  const logged: string[] = [];
  const sources = [environment({ prefix: '', variables })];
  await using config = await openConfig({ schema, sources, log: (_, message) => logged.push(message.slice(0, 4)) });
  variables['HOST'] = 'a';
  for (variables['PROT'] of ['1', undefined, '1']) await config.reload();
  expect(logged).toEqual(['prot', 'host', 'prot']);
});

describe('a variable of a .env file that a later environment does not read', () => {
  it.each(['PORT=1', 'BASE=1\nPORT=${BASE}'])('is rejected if the environment has another value: %j', async (text) => {
    await expect(read(dotenv(text), environment({ variables: { PORT: '2' } }))).rejects.toThrow(
      "is not overridden by the environment's PORT; pass prefix or names",
    );
  });

  it.each([
    ['PORT=1', '1'],
    ['PORT=1', ''],
    ['BASE=1\nPORT=${BASE}', '1'],
    ['PORT=${PORT:-5}', '1'],
  ])('is accepted as %j if the environment has %j', async (text, PORT) => {
    expect((await read(dotenv(text), environment({ variables: { PORT } }))).value.port).toBe(1);
  });

  it('is accepted if the operating system sets the variable', async () => {
    const sources = [dotenv('USER=app'), environment({ prefix: 'SHOP_', variables: { USER: 'root' } })];
    expect(await valueOf(z.object({ user: z.string() }), ...sources)).toEqual({ user: 'app' });
  });
});

describe('the limit on nesting', () => {
  const name = (levels: number, separator: string): string => Array<string>(levels).fill('a').join(separator);
  const sources: [string, (levels: number) => ConfigSource][] = [
    ['a dotted TOML key', (levels) => file(write('a.toml', `${name(levels, '.')} = 1`))],
    ['a TOML table', (levels) => file(write('a.toml', `[${name(levels - 1, '.')}]\na = 1`))],
    ['YAML', (levels) => file(write('a.yaml', `${'{a: '.repeat(levels)}1${'}'.repeat(levels)}`))],
    ['a .env name', (levels) => dotenv(`${name(levels, '__')}=1`)],
    ['a variable', (levels) => environment({ prefix: '', variables: { [name(levels, '__')]: '1' } })],
    ['a mapped variable', (levels) => environment({ names: { A: name(levels, '.') }, variables: { A: '1' } })],
    ['a flag', (levels) => flags([`--${name(levels, '.')}=1`, `--${name(levels, '.').slice(0, -1)}b=1`])],
  ];

  it.each(sources)('admits 100 levels in %s', async (_, source) => {
    await expect(read(source(100))).resolves.toBeDefined();
  });

  it.each(sources)('rejects more levels in %s', async (_, source) => {
    for (const levels of [101, 20_000]) await expect(read(source(levels))).rejects.toThrow('more than 100 levels');
  });

  it('rejects a JSON string with too many levels', async () => {
    const hosts = `${'['.repeat(20_000)}${']'.repeat(20_000)}`;
    await expect(read(defaults({ hosts }))).rejects.toMatchObject({ code: 'invalid-config' });
  });

  it('rejects groups that references nest too deeply', async () => {
    const nest = (value: unknown, levels: number): unknown => (levels === 0 ? value : { a: nest(value, levels - 1) });
    const chain = Array.from({ length: 90 }, (_, i) => [`g${i}`, nest(i === 89 ? 1 : `\${g${i + 1}}`, 90)] as const);
    await expect(read(defaults({ ...Object.fromEntries(chain), database: '${g0}' }))).rejects.toThrow('100 levels');
  });
});
