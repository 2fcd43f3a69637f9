/** Arrival prediction, shared by the `ChenNfdE`, `Bertier` and `TwoWindow` failure detectors. */
import { processWarner } from '../core/report.ts';
import { readState } from './arguments.ts';
import { BASE_SLOTS, Detector, HIGHEST_SEQUENCE, LAST_ARRIVAL, linearSuspicion, WAIT_START } from './detector.ts';
import { checkDuration } from './durations.ts';
import { SampleWindow } from './sample-window.ts';

/** A heartbeat is off schedule if it misses its expected arrival by more than this, and by more than an interval. */
const OFF_SCHEDULE_MS = 1000;
/** This many consecutive off-schedule heartbeats suggest a wrong `intervalMs` rather than network delays. */
const MAX_OFF_SCHEDULE = 20;

/** Options shared by the detectors that predict each heartbeat's arrival. */
export interface ExpectedArrivalOptions {
  /**
   * The heartbeat interval in milliseconds. It must be exact, or the predictions drift.
   *
   * The detector warns if 20 heartbeats in a row miss this schedule.
   *
   * @defaultValue 1000
   */
  readonly intervalMs?: number;
}

/**
 * The base class of detectors that predict the next heartbeat's arrival and add a margin (Chen, Toueg & Aguilera 2002,
 * section 6.3). Heartbeat i is expected i intervals after a fixed origin, which is estimated as a mean over recent
 * arrivals.
 */
export abstract class ExpectedArrival extends Detector {
  /** Estimates of when heartbeat 0 arrived: each is an arrival time minus sequence * interval. @internal */
  protected readonly origins: SampleWindow;
  /** @internal */
  protected readonly intervalMs: number;
  /** How many heartbeats in a row were off schedule. Only the warning depends on it. @internal */
  protected offSchedule = 0;

  /** @param extraSlots - how many extra state slots the subclass needs */
  constructor(options: ExpectedArrivalOptions, windowSize: number, extraSlots: number) {
    super(extraSlots);
    this.origins = new SampleWindow(windowSize);
    this.intervalMs = checkDuration('intervalMs', options.intervalMs ?? 1000);
  }

  /** How long after the expected arrival the process is suspected, in milliseconds: above 0. @internal */
  protected abstract margin(): number;

  /** The estimated arrival time of heartbeat 0; NaN before the first sample. @internal */
  protected origin(): number {
    return this.origins.mean();
  }

  /** When the heartbeat with this number should arrive; NaN before the first sample. @internal */
  protected expected(sequence: number): number {
    return this.origin() + sequence * this.intervalMs;
  }

  get threshold(): number {
    return 1;
  }

  suspicion(now: number): number {
    return linearSuspicion(this.readNow(now), this.deadline(), this.intervalMs + this.margin());
  }

  /** The detector's state, including its samples, for {@link restore}. */
  override state(): readonly number[] {
    const slots = super.state();
    return slots.slice(0, BASE_SLOTS).concat(this.origins.save(slots.slice(BASE_SLOTS)));
  }

  /** Continues from the `state()` of a detector of the same class and options. */
  override restore(state: readonly number[]): void {
    const numbers = readState(state, this.length + this.origins.savedLength);
    super.restore([...numbers.slice(0, BASE_SLOTS), ...this.origins.restore(numbers.slice(BASE_SLOTS))]);
  }

  /** Records a heartbeat that arrived at time `at`, and warns if many in a row are off schedule. @internal */
  protected override learn(at: number, sequence: number): void {
    const error = Math.abs(at - this.expected(sequence));
    this.offSchedule = error > Math.max(this.intervalMs, OFF_SCHEDULE_MS) ? this.offSchedule + 1 : 0;
    if (this.offSchedule === MAX_OFF_SCHEDULE) warnOffSchedule(this.intervalMs);
    this.origins.add(at - sequence * this.intervalMs);
  }

  /** The time at which the process becomes suspected: the next expected arrival plus the margin. @internal */
  protected due(): number {
    const next = this.expected(this.at(HIGHEST_SEQUENCE) + 1);
    if (this.at(LAST_ARRIVAL) > -Infinity) return next + this.margin();
    // Not Math.max: `next` is NaN before the first sample, and must then lose the comparison.
    const earliest = this.at(WAIT_START) + this.intervalMs;
    return (next > earliest ? next : earliest) + this.margin();
  }
}

function warnOffSchedule(intervalMs: number): void {
  const remedy = "set intervalMs to the sender's interval and pass sequence numbers, or use LogisticPhi";
  processWarner.warnOnce(
    'invalid-option',
    'schedule',
    () => `heartbeats do not arrive every ${intervalMs} ms; ${remedy}`,
  );
}
