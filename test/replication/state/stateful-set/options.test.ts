import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import {
  checkStatefulSetConflicts,
  findPod,
  type StatefulSetOptions,
} from '../../../../src/replication/state/node/stateful-set.ts';
import { volumeFile } from '../../../../src/replication/state/node/volume-file.ts';
import { parseStatefulSet } from '../../../../src/tools/cli/store/stateful-set.ts';

const folder = mkdtempSync(join(tmpdir(), 'quorate-pod-'));
afterAll(() => rmSync(folder, { recursive: true }));

const namespaceFile = join(folder, 'namespace');
writeFileSync(namespaceFile, 'shop\n');

const find = (options: StatefulSetOptions, environment = {}, hostName = 'my-app-4.pods.shop.svc') =>
  findPod(options, { environment, hostName, namespaceFile });

describe('findPod', () => {
  it('derives the id and members from the host name and the namespace file', async () => {
    const { id, members, listen } = await find({});
    expect([id, listen]).toEqual(['my-app-4', { host: '0.0.0.0', port: 4100 }]);
    expect(Object.entries(members)).toEqual(
      [0, 1, 2, 4].map((n) => [`my-app-${n}`, `my-app-${n}.my-app.shop.svc:4100`]),
    );
  });

  it('prefers environment variables to the host name and the namespace file', async () => {
    const environment = { POD_NAME: 'app-0', POD_NAMESPACE: 'test', POD_IP: 'fd00::7' };
    const { members, listen } = await find({ service: 'pods', port: 7, founders: 1 }, environment);
    expect([members, listen]).toEqual([{ 'app-0': 'app-0.pods.test.svc:7' }, { host: 'fd00::7', port: 7 }]);
  });

  it('prefers explicit options to environment variables', async () => {
    const environment = { POD_NAME: 'app-0', POD_NAMESPACE: 'test' };
    const addressBy = async (more: object) => (await find({ pod: 'db-1', ...more }, environment)).members['db-1'];
    expect(await addressBy({ namespace: 'other' })).toBe('db-1.db.other.svc:4100');
    expect(await addressBy({ domain: 'app.svc.test' })).toBe('db-1.app.svc.test:4100');
  });

  it.each([
    [{ pod: 'app' }, 'statefulSet.pod'],
    [{ pod: 'app-64' }, 'statefulSet.pod'],
    [{ pod: 'My_App-0' }, 'statefulSet.pod'],
    [{ domain: `${'a.'.repeat(94)}bc` }, 'statefulSet.domain'],
    [{ pod: 3 }, 'statefulSet.pod'],
    [{ service: 'app:4100' }, 'statefulSet.service'],
    [{ domain: 'app..svc' }, 'statefulSet.domain'],
    [{ port: 0 }, 'statefulSet.port'],
    [{ founders: 10 }, 'statefulSet.founders'],
    [{ removeAfterMs: 0 }, 'statefulSet.removeAfterMs'],
  ])('rejects %j', async (options, option) => {
    await expect(find(options as StatefulSetOptions)).rejects.toMatchObject({ code: 'invalid-option', option });
  });

  it('refuses a misspelled option', async () => {
    await expect(async () => find({ servise: 'pods' } as StatefulSetOptions)).rejects.toThrow('did you mean service?');
  });

  it("rejects the host name of a Deployment's pod", async () => {
    await expect(find({}, {}, 'app-7d4b9c-x2x7k')).rejects.toThrow(/^the host name is .*a pod of a StatefulSet/);
  });

  it('explains how to set the namespace if it cannot be found', async () => {
    const around = { environment: {}, hostName: 'app-0', namespaceFile: join(folder, 'missing') };
    await expect(findPod({}, around)).rejects.toThrow(/statefulSet\.namespace .*POD_NAMESPACE/);
  });
});

describe('the volume metadata file', () => {
  const volume = { id: '0123456789abcdef', founding: [] };

  it('is ignored by a cluster other than the one that wrote it', async () => {
    await volumeFile(folder, 'shop').write(volume);
    expect([await volumeFile(folder, 'shop').read(), await volumeFile(folder, 'shop2').read()]).toEqual([volume, null]);
  });

  it('fails with `journal-corrupt` if damaged, instead of counting as missing', async () => {
    writeFileSync(join(folder, 'stateful-set.json'), '{"clus');
    await expect(volumeFile(folder, 'shop').read()).rejects.toMatchObject({ code: 'journal-corrupt' });
  });
});

describe('--stateful-set', () => {
  it('accepts a Service or a domain, with an optional port and `--founders`', () => {
    const given = [{ 'stateful-set': 'app' }, { 'stateful-set': 'app.shop.svc:7', founders: '5' }];
    const expected = [{ service: 'app' }, { domain: 'app.shop.svc', port: 7, founders: 5 }];
    expect(given.map((values) => parseStatefulSet(values, {})!.statefulSet)).toEqual(expected);
  });

  it.each([
    [{ founders: '3' }, '--founders needs --stateful-set'],
    [{ 'stateful-set': 'app', id: 'a' }, 'replaces --id'],
    [{ 'stateful-set': ':4100' }, 'must be SERVICE or SERVICE:PORT'],
    [{ 'stateful-set': 'app:http' }, 'the port of --stateful-set'],
  ])('refuses %j', (values, message) => {
    expect(() => parseStatefulSet(values, {})).toThrow(message);
  });
});

describe('options combined with `statefulSet`', () => {
  it.each(
    Object.entries({
      id: 'a',
      members: {},
      join: true,
      rejoin: true,
      moved: true,
      newCluster: true,
      checkQuorum: false,
    }),
  )('rejects %s set to %j', (option, value) => {
    expect(() => checkStatefulSetConflicts({ [option]: value })).toThrow(expect.objectContaining({ option }));
  });

  it('accepts conflicting options that have their default values', () => {
    expect(() => checkStatefulSetConflicts({ id: undefined, join: false, checkQuorum: true })).not.toThrow();
  });
});
