import { useEffect, useState } from 'react'
import { loginWanted, user, userInDoubt, type Me } from '../api/client.ts'

/** The user's identity: undefined until the node has answered, null if a login is needed. */
export function useMe(): [Me | null | undefined, (me: Me) => void] {
  const [me, setMe] = useState<Me | null>()
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout>,
      over = false
    const askLater = () => {
      clearTimeout(timer)
      timer = setTimeout(() => void ask(), 2000)
    }
    const stranger = () => {
      setMe(null)
      askLater()
    } // the refused request may be older than the login
    const ask = async () => {
      const got = await user.me().catch(() => undefined)
      if (over) return
      if (got) setMe(got)
      else askLater() // it is away, or the user logs in meanwhile
    }
    addEventListener(loginWanted, stranger)
    const again = () => {
      clearTimeout(timer)
      void ask()
    }
    addEventListener(userInDoubt, again)
    void ask()
    return () => {
      over = true
      clearTimeout(timer)
      removeEventListener(loginWanted, stranger)
      removeEventListener(userInDoubt, again)
    }
  }, [])
  return [me, setMe]
}
