export const outputLimits = {
  /** Time limit for an output processor. After that, the output is stored unprocessed. */
  processorMs: 30_000,
  /** Default maximum size of a stored output, in bytes, as in Dkron. Only the end of a longer output is stored. */
  outputBytes: 256_000,
  /** Largest value of `--output-limit`, in bytes. A result with its output must fit into one append message. */
  outputLimitBytes: 4 << 20,
  /** Maximum number of bytes per update of a running attempt's live output, and the interval between updates. */
  liveOutputBytes: 64 << 10,
  liveOutputMs: 50,
  /** Largest piece in which a node sends a whole output. Its other messages may have to wait behind one piece. */
  outputPieceBytes: 256 << 10,
  /** Maximum number of whole outputs for which a server checks in one turn whether they are still needed. */
  checkedOutputs: 512,
} as const;
