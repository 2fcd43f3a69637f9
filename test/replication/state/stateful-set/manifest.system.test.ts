import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startKubernetes, type KubernetesServer } from '../../../support/servers/kubernetes.ts';

interface KubernetesObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec?: { readonly template?: { readonly spec: object } };
}

const guide = readFileSync('docs/guide/stateful-set.md', 'utf8');
const manifest = parseAllDocuments(/^```yaml\n([^]*?)^```$/m.exec(guide)![1]!).map(
  (one) => one.toJS() as KubernetesObject,
);

const findObject = (kind: string, name = 'app'): KubernetesObject =>
  manifest.find((one) => one.kind === kind && one.metadata.name === name)!;

describe('the Kubernetes manifest in the guide', () => {
  it('starts all pods at once, and gives them names before they are ready', () => {
    expect(findObject('StatefulSet').spec).toMatchObject({ podManagementPolicy: 'Parallel', serviceName: 'app' });
    expect(findObject('Service').spec).toMatchObject({ clusterIP: 'None', publishNotReadyAddresses: true });
  });

  it('sends clients only to pods that are ready', () => {
    expect(findObject('Service', 'app-clients').spec).not.toHaveProperty('publishNotReadyAddresses');
  });

  it('lets one pod at a time be evicted', () => {
    expect(findObject('PodDisruptionBudget').spec).toMatchObject({ maxUnavailable: 1 });
  });
});

describe.runIf(isInstalled('kubernetes'))('a real API server, with strict validation of fields', () => {
  let server: KubernetesServer;
  const answers: unknown[] = [];

  async function create(object: KubernetesObject): Promise<unknown> {
    const { apiVersion, kind } = object;
    const path = `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}/namespaces/default/${kind.toLowerCase()}s`;
    const { status, body } = await server.request('POST', `${path}?fieldValidation=Strict`, object);
    return status === 201 ? kind : body['message'];
  }

  beforeAll(async () => {
    server = await startKubernetes();
    for (const object of manifest) answers.push(await create(object));
  }, 180_000);

  afterAll(() => server.stop());

  it('accepts each object of the manifest', () => {
    const kinds = 'Secret Service Service StatefulSet PodDisruptionBudget ServiceAccount Role RoleBinding';
    expect(answers).toEqual(kinds.split(' '));
  });

  it("accepts a pod built from the StatefulSet's template", async () => {
    const template = findObject('StatefulSet').spec!.template!.spec as { readonly volumes: readonly object[] };
    const claim = { name: 'data', persistentVolumeClaim: { claimName: 'data-app-0' } };
    const spec = { ...template, volumes: [...template.volumes, claim] } as object;
    expect(await create({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'app-0' }, spec })).toBe('Pod');
  });

  it('refuses a misspelled field', async () => {
    const spec = { ...findObject('Service').spec, publishNotReadyAdresses: true };
    expect(await create({ ...findObject('Service'), metadata: { name: 'other' }, spec })).toMatch(/unknown field/);
  });

  it('lets the service account read Leases and EndpointSlices, and no secrets', async () => {
    const token = await server.tokenOf('app');
    const paths = [
      '/apis/coordination.k8s.io/v1/namespaces/default/leases/none',
      '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices',
      '/api/v1/namespaces/default/secrets/app',
    ];
    const ask = async (path: string): Promise<number> => (await server.request('GET', path, undefined, token)).status;
    await expect.poll(() => Promise.all(paths.map(ask))).toEqual([404, 200, 403]);
  });
});
