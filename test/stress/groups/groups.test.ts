import { groupSuite } from './scenarios.js';

groupSuite([{ handlerMs: 100, consumers: 2 }], ['hangs']);
