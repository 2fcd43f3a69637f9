/** The API path of the test objects, which are ConfigMaps. */
export const PATH = '/api/v1/namespaces/default/configmaps';

/** The key prefix of the test objects in the store. */
export const PREFIX = '/registry/configmaps/default/';

export interface ConfigMap {
  readonly metadata: { readonly name: string; readonly resourceVersion?: string };
  readonly data?: { readonly text: string };
}

/**
 * @param revision - the revision of the previous write; the server rejects this write if the object's revision differs
 */
export function configMap(name: string, step: number, revision?: number): ConfigMap {
  const metadata = revision === undefined ? { name } : { name, resourceVersion: String(revision) };
  return { metadata, data: { text: `this is write ${step}.` } };
}

/** Extracts the step number from an object's text, or from its raw Protobuf bytes in the store. */
export function parseStep(text = ''): number {
  return Number(/this is write (\d+)\./.exec(text)?.[1]);
}
