// The replicated state of scenarios/state.mjs. `note` writes to every collection, and stores the context's time, id and
// random number.
import { counter, defineState, map, orderedMap, queue, schedule } from 'quorate/state';

export const ledger = defineState(
  {
    times: map(),
    drawn: orderedMap(),
    recent: queue(),
    total: counter(),
    held: map(),
    reminded: counter(),
    timers: schedule(),
  },
  {
    note({ times, drawn, recent, total, held, timers, context }, id) {
      times.set(id, (times.get(id) ?? 0) + 1);
      drawn.set(context.index, [context.time, context.id, context.random()]);
      recent.push(id);
      if (recent.size > 10) recent.shift();
      held.set([id, context.index], true, { ttlMs: 2000 });
      timers.add('remind', [], { delayMs: 2000 });
      return total.add();
    },
    remind: ({ reminded }) => reminded.add(),
    refuse({ total }) {
      total.add(1000);
      throw Object.assign(new Error('no'), { code: 'refused', details: [7] });
    },
  },
  {
    total: ({ total }) => total.value,
    all: ({ times, drawn, recent, total, held, reminded }) => ({
      times: [...times],
      drawn: [...drawn.entries()],
      recent: [...recent],
      total: total.value,
      held: held.size,
      reminded: reminded.value,
    }),
  },
);
