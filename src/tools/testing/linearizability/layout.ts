/**
 * Computes the geometry of the timeline that visualises a linearizability check: one lane per process, and one bar per
 * operation.
 */
import type { HistoryOperation } from './history.ts';

/** An operation to draw. */
export interface TimelineItem {
  /** The operation's index in the history. */
  readonly index: number;
  readonly operation: HistoryOperation<unknown, unknown>;
  readonly label: string;
  /** The operation's position in the linearization, from 1; `null` if it is not included. */
  readonly number: number | null;
}

/** Where an operation is drawn. */
export interface Bar extends TimelineItem {
  readonly left: number;
  readonly right: number;
  /** The row, counted from the top of the picture. */
  readonly row: number;
}

/** The rows of one process. */
export interface Lane {
  readonly process: string;
  readonly firstRow: number;
  readonly rows: number;
}

/** A timestamp and its x coordinate. */
export interface Tick {
  readonly at: number;
  readonly x: number;
}

/** The geometry of the whole timeline. */
export interface Layout {
  readonly bars: readonly Bar[];
  readonly lanes: readonly Lane[];
  readonly ticks: readonly Tick[];
  readonly rows: number;
  readonly right: number;
}

/** The gap between consecutive events, in pixels. */
const EVENT_GAP_PX = 9;
const LABEL_PADDING_PX = 8;
const CHAR_WIDTH_PX = 6.7;
const BADGE_WIDTH_PX = 22;

interface TimelineEvent {
  readonly at: number;
  readonly isCall: boolean;
  readonly item: TimelineItem;
}

/**
 * Lays out calls and returns from left to right in time order. The axis is not to scale: each bar is as long as its
 * label, or longer if other events overlap it. This keeps hundreds of operations readable even if their durations
 * differ by orders of magnitude.
 */
export function layOut(items: readonly TimelineItem[], left: number): Layout {
  const lefts = new Map<TimelineItem, number>();
  const rights = new Map<TimelineItem, number>();
  const ticks: Tick[] = [];
  let x = left;
  for (const { at, isCall, item } of eventsOf(items)) {
    x += EVENT_GAP_PX;
    if (!isCall) x = Math.max(x, lefts.get(item)! + widthOf(item));
    (isCall ? lefts : rights).set(item, x);
    ticks.push({ at, x });
  }
  const placed = items.map((item) => {
    const from = lefts.get(item)!;
    return { ...item, left: from, right: rights.get(item) ?? from + widthOf(item) };
  });
  const right = Math.max(x, ...placed.map((bar) => bar.right)) + 3 * EVENT_GAP_PX;
  return { ...assignLanes(placed), ticks, right };
}

function eventsOf(items: readonly TimelineItem[]): TimelineEvent[] {
  const events = items.flatMap((item): TimelineEvent[] => {
    const { calledAt, returnedAt } = item.operation;
    const call = { at: calledAt, isCall: true, item };
    return returnedAt === null ? [call] : [call, { at: returnedAt, isCall: false, item }];
  });
  return events.sort((a, b) => a.at - b.at || Number(b.isCall) - Number(a.isCall));
}

function widthOf({ label, number }: TimelineItem): number {
  return label.length * CHAR_WIDTH_PX + 2 * LABEL_PADDING_PX + (number === null ? 0 : BADGE_WIDTH_PX);
}

/** Assigns each process a lane, with several rows if the process has overlapping operations. */
function assignLanes(placed: readonly Omit<Bar, 'row'>[]): Pick<Layout, 'bars' | 'lanes' | 'rows'> {
  const byProcess = Map.groupBy(placed, (bar) => String(bar.operation.process));
  const processes = [...byProcess.keys()].sort((a, b) => Number(a) - Number(b) || (a < b ? -1 : 1));
  const bars: Bar[] = [];
  const lanes: Lane[] = [];
  let firstRow = 0;
  for (const process of processes) {
    const rowRightEdges: number[] = [];
    for (const bar of byProcess.get(process)!.sort((a, b) => a.left - b.left)) {
      const free = rowRightEdges.findIndex((end) => end < bar.left);
      const row = free === -1 ? rowRightEdges.length : free;
      rowRightEdges[row] = bar.right;
      bars.push({ ...bar, row: firstRow + row });
    }
    lanes.push({ process, firstRow, rows: rowRightEdges.length });
    firstRow += rowRightEdges.length;
  }
  return { bars, lanes, rows: firstRow };
}
