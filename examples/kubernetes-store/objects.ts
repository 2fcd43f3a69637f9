/** Where the API server has the objects of a run. They are ConfigMaps. */
export const PATH = '/api/v1/namespaces/default/configmaps';

/** Where it keeps them in the store. */
export const PREFIX = '/registry/configmaps/default/';

export interface ConfigMap {
  readonly metadata: { readonly name: string; readonly resourceVersion?: string };
  readonly data?: { readonly text: string };
}

/** @param revision - of the write before it: the server refuses this one if the object has another */
export function configMap(name: string, step: number, revision?: number): ConfigMap {
  const metadata = revision === undefined ? { name } : { name, resourceVersion: String(revision) };
  return { metadata, data: { text: `this is write ${step}.` } };
}

/** Finds the step in the text of an object, also amid the bytes of Protobuf that the store has. */
export function stepIn(text = ''): number {
  return Number(/this is write (\d+)\./.exec(text)?.[1]);
}
