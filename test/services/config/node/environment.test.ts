import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defaults, openConfig, type ConfigSource } from '../../../../src/entries/config.ts';
import { environment, file, flags, type EnvironmentOptions } from '../../../../src/entries/config/node.ts';
import { temporaryFiles } from './temporary-folder.ts';

const write = temporaryFiles();

const schema = z.object({
  port: z.number().optional(),
  verbose: z.boolean().optional(),
  hosts: z.array(z.string()).optional(),
  database: z
    .object({ maxSize: z.number().optional(), url: z.string().optional(), pool_name: z.string().optional() })
    .optional(),
});

async function read(...sources: readonly ConfigSource[]): Promise<unknown> {
  const config = await openConfig({ schema, sources });
  await config.close();
  return config.value;
}

describe('the environment source', () => {
  it('maps prefixed variables to settings, including settings without a default', async () => {
    const variables = { SHOP_DATABASE__MAX_SIZE: '5', SHOP_DATABASE__POOL_NAME: 'p', shop_port: '80', PORT: '1' };
    expect(await read(environment({ prefix: 'SHOP_', variables }))).toEqual({
      port: 80,
      database: { maxSize: 5, pool_name: 'p' },
    });
  });

  it.each([
    ['SHOP', 'SHOP_PORT'],
    ['SHOP_', 'SHOP__PORT'],
  ])('skips the underscores between the prefix %s and the name in %s', async (prefix, name) => {
    expect(await read(environment({ prefix, variables: { [name]: '80' } }))).toEqual({ port: 80 });
  });

  it('maps unprefixed variables to settings through `names`', async () => {
    const variables = { DATABASE_URL: 'u', PORT: '80', HOSTS: 'x' };
    expect(await read(environment({ names: { DATABASE_URL: 'database.url', PORT: 'port' }, variables }))).toEqual({
      port: 80,
      database: { url: 'u' },
    });
  });

  describe('with a Kubernetes service whose name equals the prefix', () => {
    const variables = {
      SHOP_PORT: 'tcp://10.0.0.1:80',
      SHOP_PORT_80_TCP: 'tcp://10.0.0.1:80',
      SHOP_PORT_80_TCP_PROTO: 'tcp',
      SHOP_PORT_80_TCP_PORT: '80',
      SHOP_PORT_80_TCP_ADDR: '10.0.0.1',
      SHOP_SERVICE_HOST: '10.0.0.1',
      SHOP_SERVICE_PORT: '80',
      SHOP_SERVICE_PORT_HTTP: '80',
      SHOP_VERBOSE: 'yes',
    };
    const strict = z.strictObject({ port: z.number().optional(), verbose: z.boolean(), host: z.string().optional() });
    const readStrictly = async (options: EnvironmentOptions): Promise<unknown> => {
      await using config = await openConfig({
        schema: strict,
        sources: [environment({ prefix: 'SHOP_', ...options })],
      });
      return config.value;
    };

    it('ignores the service variables that Kubernetes injects', async () => {
      expect(await readStrictly({ variables })).toEqual({ verbose: true });
    });

    it.each(['SHOP_', ''])('leaves a .env file with the prefix %j in effect', async (prefix) => {
      const schema = z.object({ [prefix === '' ? 'shopPort' : 'port']: z.number() });
      const sources = [file(write('.env', 'SHOP_PORT=1'), { prefix }), environment({ prefix, variables })];
      await using config = await openConfig({ schema, sources });
      expect(Object.values(config.value)).toEqual([1]);
    });

    it.each([
      ['${SHOP_PORT:-1}', '1'],
      ['${SHOP_PORT:1}', '1'],
      ['${SHOP_PORT:-${NONE:-1}}', '1'],
      ['${SHOP_PORT}', 'tcp://10.0.0.1:80'],
      ['${SHOP_PORT:-tcp://localhost:1}', 'tcp://10.0.0.1:80'],
      ['${SHOP_SERVICE_HOST:-localhost}:${SHOP_SERVICE_PORT:-1}', '10.0.0.1:80'],
      ['${SHOP_PORT_80_TCP_PORT:-1}', '80'],
    ])('expands %s to %s', async (url, wanted) => {
      const value = await read(defaults({ database: { url } }), environment({ variables }));
      expect(value).toEqual({ database: { url: wanted } });
    });

    it("gives a reference the port from a .env file, and the service's host", async () => {
      const env = file(write('.env', 'SHOP_PORT=1\nSHOP_SERVICE_HOST=localhost'), { prefix: 'NONE_' });
      const url = defaults({ database: { url: '${SHOP_SERVICE_HOST}:${SHOP_PORT}' } });
      expect(await read(url, env, environment({ variables }))).toEqual({ database: { url: '10.0.0.1:1' } });
    });

    it('still reads variables that the user has overridden or listed in `names`', async () => {
      const names = { SHOP_SERVICE_HOST: 'host' };
      const given = { variables: { ...variables, SHOP_PORT: '8080' }, names };
      expect(await readStrictly(given)).toEqual({ port: 8080, verbose: true, host: '10.0.0.1' });
    });
  });

  it('makes variables available to references', async () => {
    const low = defaults({ database: { url: 'pg://${USER}@db' } });
    expect(await read(low, environment({ variables: { USER: 'ann' } }))).toEqual({ database: { url: 'pg://ann@db' } });
    expect(await read(defaults({ port: '${PORT:1}' }), environment({ variables: { PORT: '2' } }))).toEqual({ port: 2 });
  });

  it('reads `process.env` by default', async () => {
    const [name, text] = Object.entries(process.env).find(([, value]) => value !== undefined && !value.includes('${'))!;
    expect(await read(environment({ names: { [name]: 'database.url' } }))).toEqual({ database: { url: text } });
  });

  it('names an invalid variable in the error without revealing its value', async () => {
    const refused = read(environment({ prefix: 'SHOP_', variables: { SHOP_PORT: 'hunter2' } }));
    await expect(refused).rejects.toThrow(/port \(SHOP_PORT\): .*expected number/);
    await expect(refused).rejects.not.toThrow('hunter2');
  });

  it.each([
    { SHOP_PORT: '1', shop_port: '2' },
    { SHOP_DATABASE: 'x', SHOP_DATABASE__URL: 'y' },
    { SHOP_DATABASE__URL: 'y', SHOP_DATABASE: 'x' },
  ])('rejects conflicting variables: %j', async (variables) => {
    await expect(read(environment({ prefix: 'SHOP_', variables }))).rejects.toThrow('is set twice, or');
  });

  it('prevents prototype pollution through `__proto__`', async () => {
    const variables = { SHOP___PROTO____X: '1', EVIL: '1' };
    await expect(read(environment({ prefix: 'SHOP_', names: { EVIL: '__proto__.x' }, variables }))).rejects.toThrow(
      '__proto__ (environment): cannot be the name of a setting',
    );
    expect({}).not.toHaveProperty('x');
  });

  it('overrides the same variables in a .env file', async () => {
    const env = write('.env', 'SHOP_PORT=1\nSHOP_DATABASE__URL=u\nOTHER=x');
    const sources = [file(env, { prefix: 'SHOP_' }), environment({ prefix: 'SHOP_', variables: { SHOP_PORT: '2' } })];
    expect(await read(...sources)).toEqual({ port: 2, database: { url: 'u' } });
  });
});

describe('flags', () => {
  it.each([
    [['--port', '80'], { port: 80 }],
    [['--port=80', 'run'], { port: 80 }],
    [['run', '--database.max-size', '-5', '--verbose'], { database: { maxSize: -5 }, verbose: true }],
    [['--no-verbose', '--port', '1', '--', '--port', '2'], { port: 1, verbose: false }],
    [['--hosts', 'a', '--hosts', 'b'], { hosts: ['a', 'b'] }],
    [['--hosts', 'a'], { hosts: ['a'] }],
    [['--database.url=a=b', '-x'], { database: { url: 'a=b' } }],
  ])('parses %j into settings', async (args, value) => {
    expect(await read(flags(args))).toEqual(value);
  });

  it('rejects an invalid flag with a descriptive error', async () => {
    await expect(read(flags(['--port', 'x']))).rejects.toThrow('port (--port): ');
    await expect(read(flags(['--__proto__.x', '1']))).rejects.toThrow('cannot be the name of a setting');
  });
});

it('`environment` rejects an empty setting name', () => {
  expect(() => environment({ names: { PORT: '' } })).toThrow('names.PORT is ""');
});

it('`environment` accepts two variables for the same setting if one of them is undefined', async () => {
  const variables = { PORT: undefined, S_PORT: '80' };
  expect(await read(environment({ prefix: 'S_', names: { PORT: 'port' }, variables }))).toEqual({ port: 80 });
});

it('`environment` rejects two variables that map to the same nested setting', async () => {
  const variables = { S_DATABASE__URL: 'a', s_database__url: 'b' };
  await expect(read(environment({ prefix: 'S_', variables }))).rejects.toThrow('is set twice');
});

it('`environment` reads a variable with a Kubernetes-style name if the user set its value', async () => {
  const variables = { S_PORT_80_TCP_ADDR: '10.0.0.1', S_SERVICE_HOST: 'mine', S_SERVICE_PORT: '81' };
  await using config = await openConfig({ schema: z.unknown(), sources: [environment({ prefix: 'S_', variables })] });
  expect(config.value).toEqual({ serviceHost: 'mine', servicePort: '81' });
});

const anyRecord = z.record(z.string(), z.unknown());

it('a flag that is given three times has all three values', async () => {
  await using config = await openConfig({ schema: anyRecord, sources: [flags(['--host=a', '--host=b', '--host=c'])] });
  expect(config.value).toEqual({ host: ['a', 'b', 'c'] });
});

it('`environment` treats an unclosed reference in a variable as literal text', async () => {
  const sources = [environment({ prefix: 'SHOP_', variables: { SHOP_PASSWORD: 'a${b' } })];
  await using config = await openConfig({ schema: anyRecord, sources });
  expect(config.value.password).toBe('a${b');
});

it('a variable keeps its resolved references before an unclosed reference', async () => {
  const variables = { SHOP_PORT: '80', SHOP_DATABASE__URL: 'db:${port}/a${b' };
  expect(await read(environment({ prefix: 'SHOP_', variables }))).toMatchObject({ database: { url: 'db:80/a${b' } });
});

it('an unclosed reference in another source is rejected when a variable refers to it', async () => {
  const variables = { SHOP_DATABASE__URL: '${database.pool_name}' };
  const base = defaults({ database: { url: '', pool_name: 'a${b' } });
  await expect(read(base, environment({ prefix: 'SHOP_', variables }))).rejects.toHaveProperty('problems');
});
