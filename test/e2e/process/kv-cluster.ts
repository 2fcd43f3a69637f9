import { pathToFileURL } from 'node:url';
import { onTestFinished } from 'vitest';
import type * as example from '../../../examples/replicated-kv/cluster.ts';
import { bundledForTests } from './bundle.ts';

/**
 * Bundles the replicated-kv example; call it at the top level of a test file. Returns a function that starts three
 * server processes with their journals in the given directory. They are killed when the test ends.
 */
export function kvClusters(): (directory: string) => Promise<example.Cluster> {
  const program = bundledForTests(['examples/replicated-kv/cluster.ts', 'examples/replicated-kv/server.ts']);
  return async (directory) => {
    // Import from the bundle, because `Cluster` starts the server program that is next to its own file.
    const { Cluster } = (await import(pathToFileURL(program('cluster')).href)) as typeof example;
    const cluster = new Cluster(3, directory);
    onTestFinished(() => cluster.killAll());
    await cluster.start();
    return cluster;
  };
}
