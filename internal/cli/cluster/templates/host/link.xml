      <!-- Written by "hopwire init", and renewed when you link the two clusters again. -->
      <networkConnector name="@NAME@" duplex="true" routing="true"
          uri="@URI@?maxReconnectDelay=2000"
          userName="@USER@" password="${@USER@.password}">
        <sslContext><sslContext trustStore="${activemq.conf}/@TRUST@"/></sslContext>
      </networkConnector>
