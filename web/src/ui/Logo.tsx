const corners = [
  'M4 8V5.5A1.5 1.5 0 0 1 5.5 4H8',
  'M16 4h2.5A1.5 1.5 0 0 1 20 5.5V8',
  'M20 16v2.5a1.5 1.5 0 0 1-1.5 1.5H16',
  'M8 20H5.5A1.5 1.5 0 0 1 4 18.5V16',
].join('')

export const Logo = () => (
  <svg viewBox="0 0 24 24" aria-hidden="true">
    <path d={corners} fill="none" stroke="currentColor" strokeWidth="2" strokeLinecap="round" />
    <path
      d="M8 12.4l2.7 2.7L16.2 9.3"
      fill="none"
      stroke="var(--accent)"
      strokeWidth="2.6"
      strokeLinecap="round"
      strokeLinejoin="round"
    />
  </svg>
)
