// The `storedIn` fixtures that every SQL database supports.
import { sqlStore } from 'quorate/coordination/sql';
import { sqlJobs } from 'quorate/jobs/sql';
import { SqlRateLimiter } from 'quorate/resilience';
import { sqlStreams } from 'quorate/stream/sql';
import { storedIn } from './engine.js';
import { checkEvents, makeEvents } from './events.js';
import { checkJobs, makeJobs } from './jobs.js';
import { checkLimits, makeLimits } from './limits.js';
import { checkRecipes, makeRecipes } from './recipes.js';
import { checkStreams, makeStreams } from './streams.js';

const prefix = 'recipes';

async function makeStore(database) {
  const recipes = await makeRecipes(sqlStore({ database, prefix }));
  return { wallMs: Date.now(), recipes };
}

async function checkStore(database, { wallMs, recipes }) {
  // Extends the sessions by the age of the dump. Otherwise they would have expired, along with their keys.
  await database.connection((query) =>
    query(`UPDATE ${prefix}_sessions SET ends_at = ends_at + ${Date.now() - wallMs}`),
  );
  await checkRecipes(sqlStore({ database, prefix }), recipes);
}

export const SQL_SUBJECTS = {
  streams: [({ database }) => sqlStreams({ database }), makeStreams, checkStreams],
  events: [({ database }) => database, makeEvents, checkEvents],
  limits: [
    ({ database }) =>
      (rule) =>
        new SqlRateLimiter({ ...rule, database }),
    makeLimits,
    checkLimits,
  ],
  store: [({ database }) => database, makeStore, checkStore],
  jobs: [({ database }) => sqlJobs({ database }), makeJobs, checkJobs],
};

export const servicesIn = (start) => storedIn(start, SQL_SUBJECTS);
