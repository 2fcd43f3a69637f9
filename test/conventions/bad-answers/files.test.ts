// Settings, credentials and stored state in files.
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { z } from 'zod';
import { openConfig, type Config } from 'quorate/config';
import { file } from 'quorate/config/node';
import { VirtualClock } from 'quorate/testing';
import { TlsReloader } from '../../../src/replication/state/node/tls-files.ts';
import { volumeFile } from '../../../src/replication/state/node/volume-file.ts';
import { Versions } from '../../../src/tools/supervisor/agent/versions.ts';
import { checkToken, ServiceAccountFiles } from '../../../src/traffic/kubernetes/node/credentials.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { describeFollower, describeReader } from './rules.ts';

type Damage = (path: string) => void;

// File modes do not stop root, so these make a file unreadable in other ways.
const missing: Damage = () => {};
const folder: Damage = (path) => mkdirSync(path);
const containing =
  (content: string | Uint8Array): Damage =>
  (path) =>
    writeFileSync(path, content);

/** Returns the path of a file, and a function that replaces the file. The answer 0 removes it. */
async function fileWith(name: string, contentOf: (answer: number) => string) {
  const path = join(await temporaryDirectory(), name);
  const write = (answer: number | Damage): void => {
    rmSync(path, { recursive: true, force: true });
    if (typeof answer !== 'number') answer(path);
    else if (answer > 0) writeFileSync(path, contentOf(answer));
  };
  return { path, write };
}

describeFollower('`openConfig` with an optional file', {
  bad: {
    'a folder in place of the file': folder,
    'an empty file': containing(''),
    'a truncated file': containing('{ "workers": '),
    'a file that is not text': containing(Uint8Array.of(0x7b, 0xff, 0x7d)),
    'a file that is too large': containing(`{}${' '.repeat(2 ** 20)}`),
  },
  error: /^invalid-config.*app\.json/s,
  async open(onError) {
    const { path, write } = await fileWith('app.json', (workers) => JSON.stringify({ workers }));
    const { name, read } = file(path, { optional: true }); // without `watch`, so that only `reload` reads the file
    const options = { schema: z.object({ workers: z.number().default(1) }), sources: [{ name, read }] };
    let config: Config<{ workers: number }> | undefined;
    onTestFinished(() => config?.close());
    return async (answer) => {
      write(answer);
      await (config?.reload() ?? openConfig(options).then((opened) => (config = opened))).catch(onError);
      return config?.value.workers;
    };
  },
});

describeFollower('the token of a Kubernetes service account', {
  bad: { 'a missing file': missing, 'an empty file': containing('\n'), 'a folder in place of the file': folder },
  error: /^invalid-(config|option).*token/,
  async open(onError) {
    const { path, write } = await fileWith('token', String);
    const files = new ServiceAccountFiles(dirname(path), new VirtualClock(), onError);
    let token: ((forceRefresh: boolean) => string | Promise<string>) | void;
    return async (answer) => {
      write(answer);
      token ??= await files.cachedSource('token', checkToken).catch(onError);
      return token && Number(await token(true));
    };
  },
});

describeFollower('the renewal of TLS files', {
  bad: { 'a missing file': missing, 'a truncated file': containing('-----BEGIN CERTIFICATE-----\nMII') },
  error: /certificates were not renewed/,
  async open(onError) {
    const { path, write } = await fileWith('ca', String);
    let applied: number | undefined;
    const log = (_level: string, message: string): void => onError(new Error(message));
    const reloader = new TlsReloader({ ca: path }, ({ ca }) => (applied = Number(ca)), { log });
    reloader.stop();
    return async (answer) => {
      write(answer);
      for (let polls = 0; polls < 20; polls++) await reloader.poll();
      return applied;
    };
  },
});

describeReader("the volume file of a StatefulSet's pod", {
  bad: {
    'a directory that cannot be listed': (path: string) => renameSync(dirname(path), `${dirname(path)}.away`),
    'a file that cannot be opened': folder,
    'an empty file': containing(''),
    'a file with other fields': containing('{}'),
  },
  error: /^(ENOENT|EISDIR|journal-corrupt)/,
  async open() {
    const contentOf = (id: number) => JSON.stringify({ cluster: 'c', id: `${id}`.padStart(16, '0'), founding: null });
    const { path, write } = await fileWith('data/stateful-set.json', contentOf);
    return async (answer) => {
      rmSync(`${dirname(path)}.away`, { recursive: true, force: true });
      mkdirSync(dirname(path), { recursive: true });
      write(answer);
      return Number((await volumeFile(dirname(path), 'c').read())?.id ?? 0);
    };
  },
});

describeReader("a supervisor agent's versions", {
  bad: { 'a file that cannot be opened': folder, 'an empty file': containing('') },
  error: /^(EISDIR|state-damaged)/,
  async open() {
    const contentOf = (version: number) => JSON.stringify({ versions: { web: `${version}` }, rollout: null });
    const { path, write } = await fileWith('versions.json', contentOf);
    return (answer) => {
      write(answer);
      const versions = new Versions(dirname(path), { versions: 'releases' } as never, new VirtualClock(), () => {});
      versions.close();
      return Number(versions.versionOf('web'));
    };
  },
});
