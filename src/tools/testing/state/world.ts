import { seededRandom, streamOf } from '../../../core/random.ts';
import { FaultyNetwork } from './network.ts';
import type { Settings } from './options.ts';
import { TimeDriver } from './time-driver.ts';
import { APP_MAX_SKIP_FRACTION, Timeline } from './timeline.ts';

/**
 * The simulated environment that all members and clients of one test share: the virtual clocks (`timeline`), the
 * `driver` that advances them, the network and the seeded random generators.
 */
export class World {
  readonly settings: Settings;
  readonly timeline: Timeline;
  readonly driver: TimeDriver;
  readonly network: FaultyNetwork;

  /** @param isApp - whether to simulate an app, which gets a TCP-like network and skips idle time in larger steps */
  constructor(settings: Settings, isApp = false) {
    this.settings = settings;
    this.timeline = new Timeline(
      settings.wallMs,
      settings.electionTimeoutMs,
      isApp ? APP_MAX_SKIP_FRACTION : undefined,
    );
    this.driver = new TimeDriver(this.timeline);
    this.network = new FaultyNetwork(settings.ids, this.timeline.protocolClock, this.random('network'), isApp);
  }

  /**
   * Marks the cluster as active, so that the virtual clock does not skip the time after an event. Only the subclass
   * `AppWorld` uses the event's text, for its trace.
   */
  record(_event: string): void {
    this.timeline.recordActivity();
  }

  /** Creates a separate seeded generator for each purpose, so that draws for one purpose do not affect the others. */
  random(purpose: string): () => number {
    return seededRandom(this.settings.seed, streamOf(purpose));
  }
}
