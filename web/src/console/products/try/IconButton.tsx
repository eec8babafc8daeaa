import type { LucideIcon } from 'lucide-react'

interface Props {
  title: string
  Icon: LucideIcon
  disabled?: boolean
  onClick(): void
}

export const IconButton = ({ Icon, ...props }: Props) => (
  <button type="button" className="tool-button" aria-label={props.title} {...props}>
    <Icon size={18} />
  </button>
)
