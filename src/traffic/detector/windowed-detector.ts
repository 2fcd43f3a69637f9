/**
 * A sliding window of samples for failure detectors. Like all detector state, it lives in numbered slots of a shared
 * array (`memory`), which the inherited `at` and `put` read and write.
 */
import { checkNumber } from '../../base/core/options.js';
import { Detector } from './detector.js';

/** The state slots of the sample window. They are followed by the slots of subclasses, and then by the samples. */
export const enum Window {
  /**
   * The slot for the number of samples. Its index must equal `Slot.End`; it is a literal because bundlers cannot inline
   * that constant here.
   */
  Count = 3,
  /** The ring buffer index for the next sample. */
  NextIndex,
  /** The value that is subtracted from each sample before it is summed. */
  Shift,
  Sum,
  Squares,
  /** The sum over the current lap, which is one pass through the ring buffer. */
  LapSum,
  LapSquares,
  /** The first slot that subclasses may use. */
  End,
}

/**
 * The base class of detectors that learn from a window of recent samples, such as heartbeat intervals. It gives their
 * mean and standard deviation in constant time.
 *
 * Sums are taken relative to a value near the mean, to avoid cancellation. They are replaced by fresh sums after each
 * pass through the window, so rounding errors do not accumulate. The constructor's `extraSlots` is the number of state
 * slots that the subclass needs.
 */
export abstract class WindowedDetector extends Detector {
  /** The index of the slot that holds the first sample. @internal */
  protected readonly samples: number;
  /** The capacity of the window. @internal */
  protected readonly size: number;

  constructor(size: number, extraSlots: number) {
    super(Window.End - Window.Count + extraSlots + checkNumber('windowSize', size, { min: 1, max: 0x10_0000 }));
    this.samples = Window.End + extraSlots;
    this.size = size;
  }

  /** Adds a sample, and drops the oldest of a full window. @internal */
  protected add(sample: number): void {
    const { memory, start, size } = this;
    const count = memory[start + Window.Count]!;
    if (count === 0) memory[start + Window.Shift] = sample;
    const shift = memory[start + Window.Shift]!;
    const index = memory[start + Window.NextIndex]!;
    const slot = start + this.samples + index;
    const added = sample - shift;
    const dropped = count < size ? 0 : memory[slot]! - shift;
    memory[slot] = sample;
    memory[start + Window.Sum]! += added - dropped;
    memory[start + Window.Squares]! += added * added - dropped * dropped;
    memory[start + Window.LapSum]! += added;
    memory[start + Window.LapSquares]! += added * added;
    if (count < size) memory[start + Window.Count] = count + 1;
    memory[start + Window.NextIndex] = index + 1;
    if (index + 1 === size) this.completeLap();
  }

  /** Drops all samples. @internal */
  protected clear(): void {
    this.memory.fill(0, this.start + Window.Count, this.start + Window.End);
  }

  /** Replaces the running sums with those of the completed pass, and recentres them on their mean. @internal */
  protected completeLap(): void {
    const sum = this.at(Window.LapSum);
    const offset = sum / this.size;
    this.put(Window.Shift, this.at(Window.Shift) + offset);
    this.put(Window.Squares, this.at(Window.LapSquares) - offset * sum);
    this.put(Window.Sum, 0);
    this.put(Window.LapSum, 0);
    this.put(Window.LapSquares, 0);
    this.put(Window.NextIndex, 0);
  }

  /** The mean of the samples; NaN when there are none. @internal */
  protected mean(): number {
    return this.at(Window.Shift) + this.at(Window.Sum) / this.at(Window.Count);
  }

  /** The population standard deviation of the samples; NaN when there are none. @internal */
  protected deviation(): number {
    const offset = this.at(Window.Sum) / this.at(Window.Count);
    return Math.sqrt(Math.max(0, this.at(Window.Squares) / this.at(Window.Count) - offset * offset));
  }

  /** A recent sample: 0 is the last, 1 the one before it. @internal */
  protected sample(age: number): number {
    const index = this.at(Window.NextIndex) - 1 - age;
    return this.at(this.samples + (index < 0 ? index + this.size : index));
  }
}
