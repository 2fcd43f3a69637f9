// `exploreFaults` passes an idempotent handler, and finds the crash that makes another one charge twice.
import assert from 'node:assert/strict';
import { exploreFaults, openTestApp } from 'quorate/app/testing';

const explore = (countCharges) =>
  exploreFaults(async () => {
    const charges = [];
    const world = await openTestApp({ members: 1 }, (app) => {
      app.jobs.queue('charges').work(({ id }) => void charges.push(id));
    });
    try {
      await world.withFaults(() => world.client().jobs.queue('charges').add(30));
      assert.equal(countCharges(charges), 1, 'charged twice');
    } finally {
      await world.close();
    }
  });

const { points, covered, runs } = await explore((charges) => new Set(charges).size);
assert.ok(points > 0 && covered === points && runs >= points);
await assert.rejects(
  explore((charges) => charges.length),
  /charged twice/,
);
