import { pathToFileURL } from 'node:url';
import { onTestFinished } from 'vitest';
import type * as example from '../../../examples/replicated-kv/cluster.js';
import { bundledForTests } from './bundle.js';

/**
 * Prepares a test file, at its top, for clusters of the example. Returns what starts three servers, each a process with its
 * journal in this directory; they are killed when the test ends.
 */
export function kvClusters(): (directory: string) => Promise<example.Cluster> {
  const program = bundledForTests(['examples/replicated-kv/cluster.ts', 'examples/replicated-kv/server.ts']);
  return async (directory) => {
    // From the bundle: it starts processes of the program that lies beside it.
    const { Cluster } = (await import(pathToFileURL(program('cluster')).href)) as typeof example;
    const cluster = new Cluster(3, directory);
    onTestFinished(() => cluster.killAll());
    await cluster.start();
    return cluster;
  };
}
