import { describe, it } from 'vitest';
import { systemClock } from '../../../src/entries/core.ts';
import { type StorePlace } from '../../../src/entries/testing.ts';
import { createStore } from '../../../src/services/coordination/create-store.ts';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.ts';
import { runCases } from '../../tools/testing/conformance/run-cases.ts';
import { clientOf } from './owners.ts';
import { allStoreCases } from './store-cases.ts';

describe('the memory store', () => {
  const place = (): StorePlace => {
    const engine = new MemoryEngine(systemClock);
    return { open: (clock = systemClock) => createStore(clientOf(engine, clock)), remove: () => engine.close() };
  };
  runCases(allStoreCases({ place }), it.concurrent);
});
